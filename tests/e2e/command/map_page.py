#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""map_page - tests the page of heddle map in one Chromium, against a server that replays responses

	map_page.py URL SESSION [TEST…]

URL is that of a running `heddle map`, which supplies the page and its headers.  SESSION is the URL of a WebDriver session.
HEDDLE_SCREENSHOTS=DIRECTORY keeps pictures, light and dark.
"""
import base64
import hashlib
import http.server
import json
import os
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

URL, KEY = sys.argv[1].split("#")
SESSION = sys.argv[2]
ENTER, ESCAPE = "\ue007", "\ue00c"


class Host:
    """The responses of one host's heddle map."""

    def __init__(self):
        self.now = {"host": "nas", "containers": [], "links": {}, "handshakes": {}, "addresses": ["192.168.1.5"], "unseen": []}
        self.routes = {"/now": self.now, "/networks": [], "/refused": {}, "/doctor": [], "/why": {"result": "connects"}}
        self.once = []  # responses of /now that precede self.now
        self.accepted = []
        self.is_down = False
        self.held = {}  # by path: an Event for which its requests wait
        self.requests = []
        self.ips = {}

    def network(self, name, **more):
        prefix = f"172.{18 + len(self.routes['/networks'])}.0"
        self.routes["/networks"].append({"Name": name, "Scope": "local", "Internal": False, "Containers": {},
                                         "IPAM": {"Config": [{"Subnet": f"{prefix}.0/16", "Gateway": f"{prefix}.1"}]}, **more})
        self.now["addresses"].append(f"{prefix}.1")

    def container(self, name, networks, listens=(80,), ports=(), **more):
        for network in networks:
            net = next(n for n in self.routes["/networks"] if n["Name"] == network)
            ip = net["IPAM"]["Config"][0]["Gateway"][:-1] + str(2 + sum(n == network for _, n in self.ips))
            self.ips[name, network] = ip
            self.now["containers"].append({
                "ID": hashlib.sha256(name.encode()).hexdigest(), "Name": name, "Network": network, "Interface": "", "Addresses": [ip + "/16"],
                "Ports": list(ports) if network == networks[0] else [], "Status": "alive", "Engine": net.get("Engine", ""),
                "Listens": {f"{port}/tcp": True for port in listens}, **more})

    def key(self, client, server, port):
        """Returns the key of a connection between containers or addresses, on a shared network if there is one."""
        ends = [{n: ip for (name, n), ip in self.ips.items() if name == end} or {"": end} for end in (client, server)]
        shared = next((n for n in ends[0] if n in ends[1]), None)
        return " ".join(end.get(shared) or next(iter(end.values())) for end in ends) + f" {port}/tcp"

    def connect(self, client, server, port=80):
        self.now["links"][self.key(client, server, port)] = [2, 0, 5000, 0]


def shop():
    host = Host()
    host.network("shop_front", Engine="docker")
    host.network("shop_back", AllowLists={"Mode": "enforce", "Egress": "api.example.com:443,10.0.0.0/8"})
    host.container("shop-proxy-1", ["shop_front"], ports=["8080->80/tcp"], Project="shop")
    host.container("shop-web-1", ["shop_front", "shop_back"], Project="shop")
    for name, port in ("worker", 9000), ("db", 5432), ("cache", 6379):
        host.container(f"shop-{name}-1", ["shop_back"], [port], Project="shop")
    host.connect("203.0.113.1", "shop-proxy-1")
    host.connect("shop-proxy-1", "shop-web-1")
    for client, server, port in ("web", "db", 5432), ("web", "cache", 6379), ("worker", "db", 5432):
        host.connect(f"shop-{client}-1", f"shop-{server}-1", port)
    return host


def home_server(tenants):
    """Returns a host with 40 containers, and 26 more for each tenant."""
    host = Host()
    host.network("proxy", Engine="docker")
    host.container("traefik", ["proxy"], [80, 443], ["80->80/tcp", "443->443/tcp"])
    host.container("prometheus", ["proxy"])
    host.container("grafana", ["proxy"])
    host.container("watchtower", ["proxy"], [])
    host.connect("203.0.113.1", "traefik", 443)
    host.connect("grafana", "prometheus")
    for app in "gitea immich jellyfin mealie miniflux nextcloud paperless vaultwarden wiki".split():
        host.network(f"{app}_default", Engine="docker")
        host.container(f"{app}-app-1", ["proxy", f"{app}_default"], Project=app)
        host.connect("traefik", f"{app}-app-1")
        for part in "worker", "db", "redis":
            host.container(f"{app}-{part}-1", [f"{app}_default"], Project=app)
        for client, server in ("app", "db"), ("app", "redis"), ("worker", "redis"):
            host.connect(f"{app}-{client}-1", f"{app}-{server}-1")
    host.connect("immich-worker-1", "198.51.100.7", 443)
    for tenant in range(tenants):
        host.network(f"tenant{tenant}")
        for number in range(26):
            host.container(f"t{tenant}-svc-{number}", [f"tenant{tenant}"])
        for number in range(52):
            host.connect(f"t{tenant}-svc-{number // 2}", f"t{tenant}-svc-{(number * 7 + 3) % 26}")
    return host


class Replay(http.server.BaseHTTPRequestHandler):
    host = Host()

    def do_GET(self):
        host, path = self.host, self.path.split("?")[0]
        if host.is_down:
            return
        host.requests.append(urllib.parse.unquote(self.path))
        if path in host.held:
            host.held[path].wait(120)
        if path == "/":
            with urllib.request.urlopen(URL + self.path[1:]) as page:
                headers, body = page.headers.items(), page.read()
        elif path == "/refused":  # one line of the stream, after which the page asks again
            headers, body = [], json.dumps({"refused": host.routes[path], "accepted": host.accepted}).encode() + b"\n"
        else:
            data = host.once.pop(0) if path == "/now" and host.once else host.routes.get(self.path, host.routes.get(path))
            headers, body = [], b"heddle: netd does not answer\n" if data is None else json.dumps(data).encode()
        self.send_response(200 if path == "/" or self.headers["X-Heddle-Key"] == KEY else 401)
        for header in headers:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Page:
    def __init__(self, address):
        self.address = address
        self.resize(1400)

    def call(self, path, body=None):
        request = urllib.request.Request(SESSION + path, None if body is None else json.dumps(body).encode())
        try:
            return json.load(urllib.request.urlopen(request, timeout=120))["value"]
        except urllib.error.HTTPError as error:
            raise AssertionError(json.load(error)["value"]["message"]) from None

    def resize(self, width):
        self.call("/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride",
                                        "params": {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}})

    def js(self, expression):
        return self.call("/execute/sync", {"script": "return " + expression, "args": []})

    def each(self, selector, expression):
        return self.js(f"[...document.querySelectorAll({json.dumps(selector)})].map(e => {expression})")

    def texts(self, selector):
        return [" ".join(text.split()) for text in self.each(selector, "e.innerText")]

    def wait(self, selector, text):
        wait_for(lambda: any(text in shown for shown in self.texts(selector)), f"{selector} to show {text!r}")

    def open(self, host):
        Replay.host = host
        self.call("/url", {"url": f"{self.address}?{id(host)}#{KEY}"})  # with the same query, the browser would keep the page
        self.wait("#count", "container")

    def wait_for_refresh(self):
        """Waits until the page shows a response of /now that has all changes so far."""
        Replay.host.now["host"] += "+"
        self.wait("#count", Replay.host.now["host"])

    def find(self, xpath):
        return self.call("/element", {"using": "xpath", "value": xpath})

    def click(self, xpath):
        element = self.find(xpath)
        self.call("/execute/sync", {"script": "arguments[0].scrollIntoView({ block: 'center' })", "args": [element]})
        self.call(f"/element/{next(iter(element.values()))}/click", {})

    def click_card(self, name):
        self.click(f"//button[b='{name}']")

    def type(self, keys):
        element, = self.find("//input[@id='find']").values()
        self.call(f"/element/{element}/value", {"text": keys})

    def picture(self, name):
        for scheme in ("dark", "light") if os.environ.get("HEDDLE_SCREENSHOTS") else ():
            self.call("/goog/cdp/execute", {"cmd": "Emulation.setEmulatedMedia", "params": {"features": [{"name": "prefers-color-scheme", "value": scheme}]}})
            with open(f"{os.environ['HEDDLE_SCREENSHOTS']}/{name}-{scheme}.png", "wb") as file:
                file.write(base64.b64decode(self.call("/screenshot")))


def wait_for(condition, what):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"gave up waiting for {what}"
        time.sleep(0.5)


def equal(got, wanted):
    assert got == wanted, f"got {got!r}, wanted {wanted!r}"


def test_blocked_client_that_retries(page):
    """Each refresh catches a new handshake, and none is ever retransmitted."""
    host = shop()
    blocked = host.key("shop-proxy-1", "shop-db-1", 5432)
    host.routes["/why"] = {"result": "fault", "cause": "the networks are isolated", "fix": "docker network connect shop_back shop-proxy-1"}
    host.once = [{**host.now, "handshakes": {blocked: True}}]
    host.now["host"] = "later"
    page.open(host)
    page.wait("#count", "later")
    page.wait("#summary", "No failing connection or crash seen.")
    equal(page.each("path[data-key]", "e.classList.contains('bad')"), [False] * 5)
    host.now["handshakes"] = {blocked: True}
    page.wait("#news li", "shop-proxy-1 gets no answer from shop-db-1:5432. Cause: the networks are isolated. Fix: docker network connect")
    equal(sorted(page.each("path[data-key]", "e.classList.contains('bad')")), [False] * 5 + [True])
    page.wait("#count", "10 connections")
    page.picture("5")
    host.now["handshakes"], host.now["links"][blocked] = {}, [1, 0, 100, 0]
    page.wait("#summary", "No failing connection or crash seen.")


def test_refusal_ends_at_the_refresh_after_its_fix(page):
    host = shop()
    rows = {row["Name"]: row for row in host.now["containers"]}
    worker, db, cache = (rows[f"shop-{name}-1"] for name in ("worker", "db", "cache"))
    keys = [host.key("shop-web-1", f"shop-{server}-1", 81) for server in ("db", "worker", "cache")]
    keys += [host.key("shop-db-1", "shop-web-1", 81), host.key("shop-cache-1", "shop-web-1", 81)]
    host.routes["/refused"] = dict.fromkeys(keys, True)
    page.open(host)
    page.wait("#summary", "5 problems")
    host.routes["/refused"], polls = {}, host.requests.count("/refused")
    wait_for(lambda: host.requests.count("/refused") > polls, "the last refusal to arrive")
    for change, summary in (
            (lambda: db["Listens"].update({"82/tcp": True}), "5 problems"),
            (lambda: db["Listens"].update({"81/tcp": True}), "4 problems"),
            (lambda: worker.update(ID="replaced"), "3 problems"),
            (lambda: db.update(NetNS="/run/netns/restarted"), "2 problems"),
            (lambda: host.now["links"].update({keys[2]: [0, 0, 0, 1]}), "1 problem"),
            (lambda: host.now["containers"].remove(cache), "No failing connection or crash seen.")):
        change()
        page.wait_for_refresh()
        equal(page.texts("#summary"), [summary])


def test_crashes(page):
    host = shop()
    db = next(row for row in host.now["containers"] if row["Name"] == "shop-db-1")
    crash = {"ID": "gone", "Engine": "docker", "Status": "exited", "ExitStatus": 0, "Restarts": 0, "OutOfMemory": False, "StartError": ""}
    db["Listens"] = {}
    host.now["crashes"] = [
        {**crash, "ID": db["ID"], "Name": "shop-db-1", "Status": "running", "Restarts": 4},
        {**crash, "ID": "1", "Name": "loop", "Engine": "podman", "Status": "restarting", "ExitStatus": 2, "Restarts": 9},
        {**crash, "ID": "2", "Name": "greedy", "ExitStatus": 137, "OutOfMemory": True},
        {**crash, "Name": "typo", "Status": "created", "ExitStatus": 127, "StartError": "no such file"}]
    page.open(host)
    page.wait("#summary", "4 problems")
    equal(page.texts("#news li"), [
        "greedy has exited with status 137. Cause: it ran out of memory. Check: docker logs greedy",
        "loop has exited with status 2, and keeps restarting. Check: podman logs loop",
        "shop-db-1 has restarted 4 times, last within a minute. Check: docker logs shop-db-1",
        "typo has failed to start. Cause: no such file."])
    equal(page.texts(".card.bad b"), ["shop-db-1", "greedy", "loop", "typo"])
    page.click("//input[@id='only']")
    page.type("gree")
    equal(page.texts(".card"), ["greedy killed"])
    page.type(ESCAPE)
    page.click("//input[@id='only']")
    page.picture("crashes")
    del host.now["crashes"][1:]
    page.wait("#summary", "1 problem")
    db["Listens"] = {"5432/tcp": True}
    page.wait_for_refresh()
    equal(page.texts("#summary, #news li.note b, .card.bad"), ["No failing connection or crash seen.", "shop-db-1 is up again after 4 restarts."])


def test_crash_before_the_page_was_opened(page):
    host = shop()
    host.container("host", ["shop_back"], ID="host")
    db, = (row for row in host.now["containers"] if row["Name"] == "shop-db-1")
    host.now["containers"].remove(db)
    died = {"Engine": "docker", "ID": db["ID"], "Name": "shop-db-1", "Action": "die", "ExitStatus": 143, "AgeMs": 240000}
    host.now["lacksHistory"] = True
    page.open(host)
    wait_for(lambda: page.js("awaited.size") == 1, "all other sources")
    equal(page.texts("#summary"), ["Checking …"])
    assert "host" in page.texts(".card b") and page.texts("#age")[0].startswith("updated ")
    host.now.update(lacksHistory=False, events=[died])
    page.wait("#news li.error", "shop-db-1 has exited with status 143. Check: docker logs shop-db-1")
    host.now.update(containers=[*host.now["containers"], db], events=[died, {**died, "Action": "start", "ExitStatus": 0, "AgeMs": 0}])
    page.wait("#news li.note", "shop-db-1 has exited with status 143, and is up again. Check: docker logs shop-db-1")
    equal(page.texts("#summary"), ["No failing connection or crash seen."])


def test_container_that_leaves(page):
    host = shop()
    rows = {row["Name"]: row for row in host.now["containers"]}
    db, cache, worker = (rows[f"shop-{name}-1"] for name in ("db", "cache", "worker"))
    to_db = host.key("shop-web-1", "shop-db-1", 5432)

    def leave(row, *actions):
        host.now["containers"].remove(row)
        address = row["Addresses"][0].split("/")[0]
        host.now["links"] = {key: [0, 0, 0, 9, 30000] if address in key.split() else value for key, value in host.now["links"].items()}
        host.now["events"] += [{"Engine": "docker", "ID": row["ID"], "Name": row["Name"], "Action": action, "ExitStatus": 137 * (action == "die"),
                                "AgeMs": 6000}
                               for action in actions]

    host.now["events"] = []
    host.now["links"][host.key("172.19.0.77", "shop-web-1", 80)] = [0, 0, 0, 1, 0]  # of a client that the page has never seen
    page.open(host)
    page.click_card("shop-web-1")
    page.click("//section[@id='panel']//dl")  # the pointer stays there
    leave(db, "die")
    leave(cache, "kill", "die", "stop")
    leave(worker, "kill", "die", "destroy")
    host.now["containers"].append({**worker, "ID": "heir", "Name": "heir", "AgeMs": 0})
    page.wait_for_refresh()
    host.now["links"][to_db] = [1, 1, 0, 0]
    page.wait("#summary", "2 problems")
    equal(page.texts("#news li"), [
        "shop-db-1 was killed by SIGKILL. Check: docker logs shop-db-1",
        "shop-web-1 gets no answer from shop-db-1:5432. Cause: shop-db-1 was killed by SIGKILL. Check: docker logs shop-db-1"])
    equal(sorted(page.texts(".card.gone")), ["shop-cache-1 stopped", "shop-db-1 killed", "shop-worker-1 removed"])
    arrows = page.texts("#lines li")
    assert "shop-worker-1 to shop-db-1, port 5432" in arrows and not [a for a in arrows if "heir" in a or "Outside to shop-web" in a], arrows
    page.wait("#panel", "shop-db-1:5432 no answer")
    page.picture("departed")

    page.click("//ul[@id='news']/li[2]/button")
    page.wait("#panel", "shop-db-1 was killed by SIGKILL.")
    host.now["containers"].append({**db, "Addresses": ["172.19.0.50/16"]})
    page.wait_for_refresh()
    equal(page.texts("#summary"), ["No failing connection or crash seen."])
    page.wait("#news li", "shop-db-1 has returned with the address 172.19.0.50, and shop-web-1 still uses the old one")
    del host.now["links"][to_db]
    page.wait("#panel", "It connects.")


def test_long_names(page):
    host, project = Host(), "acme-customer-platform-production"
    for network, count in ("front", 6), ("back", 18), ("jobs", 36):
        host.network(f"{project}_{network}")
        for number in range(count):
            host.container(f"{project}-{network}-{number}", [f"{project}_{network}"], Project=project)
            if number % 3:
                host.connect(f"{project}-{network}-{number - 1}", f"{project}-{network}-{number}")
    host.container("a-long-name-that-belongs-to-no-project-at-all", [f"{project}_front"])
    host.routes["/refused"] = {host.key(f"{project}-front-0", "192.168.1.5", 5432): {}}
    host.routes["/why"] = {"result": "fault", "cause": "no program of this host listens on port 5432"}
    page.open(host)
    page.wait("#summary", "1 problem")
    page.click_card(f"{project}-front-1")
    for width in 420, 800, 1400:
        page.resize(width)
        wait_for(lambda: page.js("document.documentElement.scrollWidth <= innerWidth"), "the page to fit")
        equal(page.js("[...document.querySelectorAll('.card b, .card em')].filter(e => e.scrollWidth > e.clientWidth).length"), 0)
        equal(page.each("#panel li .faint", "e.getClientRects()[0].height < 25"), [True] * 2)
        page.picture(f"long-{width}")
    host.accepted, host.routes["/refused"] = list(host.routes["/refused"]), {}
    page.wait("#summary", "No failing connection or crash seen.")


def test_container_that_has_just_exited(page):
    host = shop()
    host.now["isRoot"] = True
    host.routes["/refused"] = {host.key("shop-web-1", "172.19.0.99", 5432): True}
    host.routes["/why"] = {"result": "fault", "causeId": "ADDRESS_FREE", "fix": "Use the container's name."}
    host.held["/why"] = threading.Event()
    page.open(host)
    page.wait("#summary", "1 problem")
    host.routes["/refused"], polls = {}, host.requests.count("/refused")
    wait_for(lambda: host.requests.count("/refused") > polls, "the last refusal to arrive")
    host.held["/why"].set()
    wait_for(lambda: "Fix" in (news := page.texts("#news")[0]) or not news, "the page to use the answer")
    equal(page.texts("#news li"), [])
    host.now["containers"][0]["Listens"] = None
    page.wait("#news", "The connections of 1 container are not shown, as their namespaces cannot be entered.")


def test_heir_that_is_seen_before_its_namespace(page):
    host = shop()
    rows = host.now["containers"]
    db = next(row for row in rows if row["Name"] == "shop-db-1")
    host.now["links"] = {host.key("shop-web-1", "shop-db-1", 5432): [0, 0, 0, 9, 30000]}
    page.open(host)
    rows.remove(db)
    rows.append({**db, "ID": "endpoint", "Name": "", "HostInterface": "veth1"})
    page.wait_for_refresh()
    rows[-1].update(ID="container", Name="heir", AgeMs=100)
    page.wait(".card", "heir")
    equal([line for line in page.texts("#lines li") if "heir" in line], [])


def test_port_scan(page):
    host = shop()
    scan = [host.key("shop-web-1", "shop-db-1", port) for port in range(1000, 1200)]
    host.routes["/refused"] = dict.fromkeys(scan + [host.key("shop-worker-1", "shop-db-1", 81)], {})
    page.open(host)
    page.wait("#summary", "33 problems")
    page.wait("#news", "from shop-worker-1 to shop-db-1:81")


def test_tab_takes_over_from_a_suspended_one(page):
    host = shop()
    page.open(host)
    wait_for(lambda: "/refused" in host.requests, "the first tab to read")
    first, second = page.call("/window"), page.call("/window/new", {"type": "window"})["handle"]
    page.call("/goog/cdp/execute", {"cmd": "Page.setWebLifecycleState", "params": {"state": "frozen"}})
    page.call("/window", {"handle": second})
    page.open(host)
    host.routes["/refused"] = {host.key("shop-web-1", "shop-db-1", 81): {}}
    page.wait("#summary", "1 problem")
    page.call("/goog/cdp/execute", {"cmd": "Target.closeTarget", "params": {"targetId": first}})
    page.resize(1400)


def test_refusals_that_do_not_arrive(page):
    host = shop()
    host.held["/refused"] = threading.Event()
    page.open(host)
    page.js("refusalsAt -= OVERDUE_MS")
    page.wait("#summary", "the map is incomplete")
    host.held["/refused"].set()
    page.wait("#summary", "No failing connection or crash seen.")


def test_fix_has_no_name_that_fails(page):
    host = shop()
    host.routes["/refused"] = {host.key("shop-web-1", "shop-db-1", 5433): True}
    host.routes["/why"] = {"result": "fault", "causeId": "PROGRAM_OTHER_PORT", "fix": "Use port 5432."}
    host.routes["/why?shop-web-1&shop-db-1%3A5433"] = {"result": "fault", "causeId": "no-dns", "fix": "Enable DNS."}
    host.routes["/networks"][1]["Containers"] = {hashlib.sha256(b"shop-db-1").hexdigest(): {"DNSNames": ["shop-db-1"]}}
    page.open(host)
    page.wait("#news li", "Fix: Use port 5432.")
    assert "/why?shop-web-1&shop-db-1:5433" in host.requests


def test_allow_list_and_short_connections(page):
    host = shop()
    fix = "heddle network update --allow-egress-add 192.168.1.20:22 shop_back"
    host.routes["/refused"] = {host.key("shop-worker-1", "192.168.1.20", 22): {
        "Network": "shop_back", "List": "allow-egress", "fix": fix,
        "cause": "the list allow-egress of network shop_back has no entry that allows 192.168.1.20:22"}}
    host.connect("shop-worker-1", "192.168.1.5", 25)
    host.now["links"][host.key("shop-web-1", "shop-worker-1", 9000)] = [0, 0, 0, 120]
    host.now["links"][host.key("shop-worker-1", "shop-cache-1", 6379)] = [0, 0, 0, 1]
    host.routes["/doctor"] = [{"severity": "note", "finding": "node b is slow", "fix": "ping -c 3 10.0.0.2"}]
    page.open(host)
    page.wait(".room", "allow-egress api.example.com:443 10.0.0.0/8")
    page.wait(".room h2", "shop_front Docker's own 172.18.0.0/16 · project shop")
    page.wait("#blocked li", "shop-worker-1 to 192.168.1.20:22 Cause: the list allow-egress")
    page.wait("#problems", "No failing connection or crash seen.")
    page.wait("#problems", "Blocked by your lists")
    page.wait("#news li", "Check: ping -c 3 10.0.0.2")
    assert "Fix" not in page.texts("#problems")[0]
    equal([len(page.each(f"path[data-key].{kind}", "1")) for kind in ("blocked", "bad", "old")], [1, 0, 1])
    page.wait("#count", "133 connections in the last minute, 12 open")
    equal(page.texts("#outside small"), ["192.168.1.20", "203.0.113.1"])
    assert "this host" in page.texts(".card b")
    page.click("//ul[@id='blocked']//button")
    equal(page.texts("#panel h3"), ["Cause", "To allow it"])
    equal(page.texts("#panel code"), [fix])
    page.picture("list")
    page.resize(390)
    wait_for(lambda: page.js("document.documentElement.scrollWidth <= innerWidth"), "the page to fit a phone")
    page.picture("phone")
    page.resize(1400)


def test_network_without_a_file_and_odd_data(page):
    host, markup = shop(), "<img src=x onerror=alert(1)>"
    host.now["containers"] += [
        {"ID": "c1", "Name": "c1", "Network": "lab", "Addresses": ["10.77.0.128/24"], "Ports": [], "Status": "alive", "Listens": {}},
        {"ID": "odd", "Name": markup, "Project": markup, "Network": "__proto__", "Ports": ["80"], "Listens": {}}, {}]
    host.now["links"].update({host.key("10.77.0.128", "shop-db-1", 5432): [1, 0, 10, 0], "nonsense": []})
    host.now["unseen"] = ["Podman does not answer"]
    host.routes["/networks"].append({"Name": "__proto__"})
    page.open(host)
    page.wait("#summary", "the map is incomplete")
    equal(page.texts("#news li"), ["Podman does not answer."])
    assert "lab" in page.texts(".room h2") and markup in page.texts(".card b")
    equal(len(page.each("path[data-key]", "1")), 6)
    page.click_card(markup)
    page.wait("#panel", f"Project {markup}")
    equal(page.each("img", "1"), [])


def test_server_is_gone(page):
    host = home_server(0)
    page.open(host)
    page.wait("#summary", "No failing connection or crash seen.")
    page.picture("40")
    host.is_down = True
    page.wait("#stale", "heddle map has stopped")
    assert "No failing connection" not in page.texts("body")[0] and float(page.each("#stage", "getComputedStyle(e).opacity")[0]) < 1
    page.picture("stopped")
    host.is_down = False
    wait_for(lambda: page.texts("#stale") == [""], "the page to be live again")
    host.held["/now"] = threading.Event()
    page.wait("#stale", "heddle map does not respond. The page shows the state at ")
    equal(page.texts("#summary"), ["The current state is unknown."])
    host.held["/now"].set()
    page.wait("#summary", "No failing connection or crash seen.")


def test_slow_engine_and_ipv6(page):
    """The requests that ask an engine hang, with more failing connections than a browser has connections to a server."""
    host = shop()
    host.held = dict.fromkeys(["/networks", "/why"], threading.Event())
    host.container("phone", ["shop_front"], ports=["3868->3868/sctp"])
    for row, address in zip(host.now["containers"], ["fd00::2/64", "fd00::3/64"]):
        row["Addresses"].append(address)
    host.now["links"].update({f"fd00::2 fd00::3 {port}/tcp": [1, 1, 0, 0] for port in range(81, 89)})
    page.open(host)
    host.now["host"] = "later"
    page.wait("#count", "later")
    equal(page.texts("#summary"), ["8 problems"])
    host.held["/why"].set()
    wait_for(lambda: "/why?shop-proxy-1&[fd00::3]:88" in host.requests, "the last diagnosis")
    page.click("//ul[@id='news']//button")
    page.wait("#panel code", "heddle why shop-proxy-1 '[fd00::3]:81'")


def test_search_among_300(page):
    host = home_server(10)
    host.now["links"][host.key("t8-svc-3", "t9-svc-4", 80)] = [1, 1, 0, 0]
    page.open(host)
    page.wait("#count", "300 containers")
    page.picture("300")
    place_of_cards = "[e.getBoundingClientRect().left + scrollX, e.getBoundingClientRect().top + scrollY, e.offsetWidth]"
    before = page.each(".card", place_of_cards)
    page.click_card("t2-svc-5")
    page.wait("#panel h2", "t2-svc-5")
    equal(page.each(".card", place_of_cards), before)
    page.picture("300-selected")

    page.type(ESCAPE + "/t7-svc-2")
    equal(page.texts("#matches"), ["7 matches"])
    equal(page.texts(".card b"), [f"t7-svc-{number}" for number in (2, *range(20, 26))])
    equal(page.each(".card", "e.getBoundingClientRect().top > 0 && e.getBoundingClientRect().bottom < innerHeight"), [True] * 7)
    page.click_card("t7-svc-20")
    page.type(ENTER)
    equal(page.texts("#panel h2"), ["t7-svc-2"])
    page.picture("300-search")
    url = urllib.parse.urlsplit(page.call("/url"))
    equal((url.query, url.fragment), ("search=t7-svc-2&select=t7-svc-2", KEY))
    page.call("/refresh", {})
    page.wait("#panel h2", "t7-svc-2")
    equal(page.texts("#matches"), ["7 matches"])
    page.type("x")
    equal(page.texts("#matches, #rooms"), ["0 matches", "No container matches “t7-svc-2x”."])

    page.type(ESCAPE)
    page.click("//input[@id='only']")
    equal(page.texts(".card b"), ["t8-svc-3", "t9-svc-4"])
    page.picture("300-problems")


def test_costly_sockets_are_read_seldom(page):
    host = shop()
    host.now["scanMs"] = 60000
    page.open(host)
    wait_for(lambda: "/now?Not on a network" in host.requests, "a refresh that reads no sockets")
    host.now["links"] = {}
    host.container("newcomer", ["shop_back"])
    page.wait(".card", "newcomer")
    assert "shop-worker-1 to shop-db-1, port 5432" in page.texts("#lines li")


def test_service_with_a_missing_task(page):
    host = Host()
    host.network("web", Scope="swarm")
    host.container("client", ["web"], [])
    host.container("hello-a", ["web"])
    host.connect("client", "172.18.0.100")
    tasks = [{"Name": f"hello-{node}", "Node": node, "Address": [address], "CurrentState": f"Running ({health})"} for node, address, health in (
        ("a", host.ips["hello-a", "web"], "healthy"), ("b", "172.18.1.2", "healthy"), ("c", "172.18.2.2", "unhealthy"))]
    host.routes.update({
        "/nodes": [{"Name": name, "State": "alive", "Self": name == "a", "Tunnel": ""} for name in "abc"], "/tunnel": {"Tunnel": False},
        "/endpoints": [{"node": t["Node"], "container": t["Name"], "names": [t["Name"]], "ips": t["Address"]} for t in tasks],
        "/services": [{"Name": "hello", "Replicas": "2/3"}],
        "/service": [{"Network": "web", "Tasks": tasks, "Endpoint": {
            "VirtualIPs": [{"Addr": "172.18.0.100/16"}], "Ports": [{"PublishedPort": 8080, "TargetPort": 80, "Protocol": "tcp"}]}}]})
    page.open(host)
    page.wait("#news li", "Service hello has 2 of 3 tasks ready. Cause: hello-c on host c is running (unhealthy).")
    equal(page.texts(".site .card b"), ["client", "hello-a", "hello-b", "hello-c"])
    equal(page.texts(".card.bad b"), ["hello", "hello-c"])
    page.picture("service")
    page.click_card("hello-c")
    assert "80" not in page.texts("#panel dd")


def main():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Replay)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    page = Page(f"http://127.0.0.1:{server.server_port}/")
    for name in sys.argv[3:] or [name for name in globals() if name.startswith("test_")]:
        print(name, flush=True)
        globals()[name](page)
        assert "cannot be drawn" not in page.texts("#news")[0]


main()
