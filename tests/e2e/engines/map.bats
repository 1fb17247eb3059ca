#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle map in Chromium, with a Compose stack on two hosts.  The map runs on host a.
#
#	a: proxy :8080 --front-- app --back (internal)-- db		b: api, mail
#	                          `--vault (overlay, encrypted)------------'
#
#	HEDDLE_SCREENSHOTS=DIRECTORY		keeps pictures at desktop and phone size
#
# covers: cli/map/* cli/map/page/* cli/map-server.c host/engines/recent-events.*

# shellcheck disable=SC2154,SC2016 # the libraries set them; jq programs

load ../../lib/cluster
load ../../lib/engine
load ../../lib/browser
load compose

setup() {
	need_dockerd
	need_compose
	need_browser
	hosts_setup
}
teardown() {
	browser_teardown
	docker_teardown
	hosts_teardown
}

write_stack() {
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		x-service: &service
		  image: bb
		  stop_signal: SIGKILL
		  command: [httpd, -f, -p, "80", -h, /etc]
		services:
		  proxy: {<<: *service, ports: ["8080:80", "8081:8080"], networks: [front]}
		  app: {<<: *service, networks: [front, back, vault]}
		  db: {<<: *service, command: [httpd, -f, -p, "5432"], networks: {back: {aliases: [sql]}}}
		  api: {<<: *service, networks: [vault]}
		  mail: {<<: *service, command: [httpd, -f, -p, "25"], networks: [vault]}
		networks:
		  front: {driver: heddle}
		  back: {driver: heddle, internal: true}
		  vault: {external: true}
	END
}

choose() {
	local name
	js 'dispatchEvent(new KeyboardEvent("keydown", { key: "Escape" }))'
	for name; do js "[...document.querySelectorAll('.card, #outside')].find(c => c.firstChild.textContent === '$name').click()"; done
}

open_map() {
	local url=$BATS_TEST_TMPDIR/url
	host_background a "$HEDDLE" --cni-plugin-path "$PLUGINS" map >"$url" 2>/dev/null
	# shellcheck disable=SC2034 # hosts_teardown ends it
	NETD_PIDS["map"]=$!
	browser_start on_host a
	wait_for test -s "$url"
	browser_open "$(<"$url")"
}

# fits_window NAME: at both sizes nothing is wider than the window or the panel, and no long ID is shown
fits_window() {
	local size
	for size in 390x844 1400x900; do
		browser_resize "${size%x*}" "${size#*x}"
		[[ -z ${HEDDLE_SCREENSHOTS:-} ]] || browser_screenshot "$HEDDLE_SCREENSHOTS/$1-$size.png"
		[[ $(js 'return [document.documentElement, ...document.querySelectorAll("#panel, .card")].every(e => e.scrollWidth <= e.clientWidth)') == true ]]
	done
	[[ ! $(page_text body) =~ [0-9a-f]{13} ]]
}

# bats test_tags=slow
@test "the map of a Compose stack on two hosts shows names, ports, a healthy pair, a host that dies, and a fault on Docker's own bridge" {
	local host
	cluster_start a b
	key_share b a >/dev/null
	heddle a network create --scope swarm -o encrypted vault >/dev/null
	heddle a network create --scope swarm unused >/dev/null
	write_stack
	for host in a b; do
		docker_host "$host"
		wait_for docker_has "$host" vault
	done
	compose a shop up --detach proxy app db
	compose b shop up --detach api mail
	heddle a service create --network vault -p 9000:80 api >/dev/null
	track shop-app-1
	wait_for resolves shop-app-1 shop-mail-1 "$(docker_ip b shop-mail-1 vault)"
	wait_for docker_pings a shop-app-1 shop-mail-1
	wait_for heddle a doctor
	wait_for heddle b doctor
	open_map

	wait_for 60 page_shows .card shop-mail-1
	wait_for 60 page_shows .card 'service :9000'
	page_shows .card ':8080 :8081'
	page_shows '.room h2' '· encrypted'
	[[ $(page_text '#news li:not(.note)') == 'Port 8081 leads to shop-proxy-1, where no program listens on 8080/tcp.' ]]
	[[ $(js 'return new Set([...document.querySelectorAll(".room")].map(r => r.style.getPropertyValue("--hue"))).size') == 3 ]]

	# One container, with Docker's ID, its service and all its networks.
	choose shop-app-1
	page_shows '#panel' "Also named app ID $(docker a inspect -f '{{.ID}}' shop-app-1 | head -c 12) "
	[[ $(page_text '#panel') == *shop_back*shop_front*vault*'Listens on 80'* ]]
	fits_window container
	js 'const f = document.getElementById("find"); f.value = "sql"; f.oninput()'
	[[ $(page_text '.card b') == shop-db-1 ]]

	choose shop-app-1 shop-db-1
	wait_for page_shows '#panel' 'shop-db-1 :5432 It connects. Tested at '
	page_shows '#panel' 'The same in a terminal heddle why shop-app-1 '
	choose Outside shop-proxy-1
	wait_for page_shows '#panel' 'It connects.'
	[[ $(page_text '#panel form button') == '8080|8081|Try' ]]
	js 'document.querySelectorAll("#panel form button")[1].click()'
	wait_for page_shows '#panel' 'It does not connect.'

	# The service reveals its task's port.  This host cannot know the other container's port.
	choose shop-app-1 shop-api-1
	wait_for page_shows '#panel' 'shop-api-1 :80 It connects.'
	fits_window pair
	choose shop-app-1 shop-mail-1
	page_shows '#panel' 'Which port?'
	[[ -z $(page_text '#panel .no') ]]
	fits_window port
	js 'document.querySelector("#panel input").value = 25; document.querySelector("#panel form").requestSubmit()'
	wait_for page_shows '#panel' 'shop-mail-1 :25 It connects.'

	on_underlay ip link set b-eth0 down
	wait_for 90 page_shows '#news' 'Host b is dead: 2 containers there are unreachable.'
	choose shop-app-1 shop-mail-1
	page_shows '#panel' 'shop-mail-1 is unreachable: its host, b, does not answer.'
	fits_window dead
	# A page that is opened later has them, too.
	webdriver /refresh '{}'
	wait_for 60 page_shows '#news' 'Host b is dead: 2 containers there are unreachable.'
	# Once, also after doctor has reported it.
	wait_for eval '[[ $(js "return findings.filter(f => f.severity != \"note\").length") != 0 ]]'
	[[ $(page_text '#news li:not(.note)' | tr '|' '\n' | grep -vcE '^(Port 8081|[Ss]ervice api (refuses|has))') == 1 ]]
	[[ $(page_text '.card.gone b' | tr '|' '\n' | sort | xargs) == 'shop-api-1 shop-mail-1' ]]

	# A stack on Docker's own bridge, whose database listens only on its loopback address.
	cat >"$BATS_TEST_TMPDIR/blog.yaml" <<-'END'
		services:
		  web: {image: bb, stop_signal: SIGKILL, command: [sh, -c, "while sleep 0.5; do nc db 5432; done"]}
		  db: {image: bb, stop_signal: SIGKILL, command: [httpd, -f, -p, "127.0.0.1:5432"]}
	END
	compose a blog up --detach
	wait_for 60 page_shows '#news' 'The connection from blog-web-1 to blog-db-1:5432 is refused. Cause: '
	page_shows '#news' 'its program on port 5432 listens on 127.0.0.1 only. Fix: '
	[[ $(page_text '.room h2' | tr '|' '\n' | grep "Docker's own") == blog_default* ]]
	fits_window docker
}

@test "the map advises a name for a wrong port, and shows a crashed service and a restart loop until they are fixed" {
	local check
	problems_are() { [[ $(page_text '#news li.error') == "$1" ]]; }
	host_start a
	docker_host a
	cat >"$BATS_TEST_TMPDIR/shop.yaml" <<-'END'
		services:
		  web: {image: bb, stop_signal: SIGKILL, command: [sh, -c, "while sleep 0.5; do nc db 5433; done"]}
		  db:
		    image: bb
		    stop_signal: SIGKILL
		    command: [sh, -c, "[ -e /broken ] && { echo bad config; exit 3; }; exec httpd -f -p 5432"]
		networks:
		  default: {driver: heddle}
	END
	compose a shop up --detach
	open_map

	wait_for page_shows '#news' 'Fix: Use shop-db-1:5432,'
	js 'document.querySelector("#news button").click()'
	wait_for page_shows '#panel' 'heddle why shop-web-1 shop-db-1:5433'
	docker a exec shop-web-1 nc shop-db-1 5432 </dev/null
	compose a shop pause web

	docker a exec shop-db-1 sh -c ': >/broken'
	compose a shop restart db
	wait_for problems_are 'shop-db-1 has exited with status 3. Check: docker logs shop-db-1'
	check=$(page_text '#news li.error code')
	# shellcheck disable=SC2086 # the suggested words
	[[ $(docker a ${check#docker }) == 'bad config' ]]

	docker a update --restart always shop-db-1
	docker a start shop-db-1
	wait_for problems_are 'shop-db-1 has exited with status 3, and keeps restarting. Check: docker logs shop-db-1'
	compose a shop up --detach --force-recreate db
	wait_for problems_are ''
}
