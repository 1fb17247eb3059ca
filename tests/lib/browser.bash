# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2016,SC2154 # jq programs; bats sets some
#
# browser - a headless Chromium, driven by WebDriver
#
#	setup()    { need_browser; … }
#	teardown() { browser_teardown; … }
#	browser_start on_host a; browser_open "$url"; wait_for page_shows '#summary' 'No failing connection or crash seen.'

# The browser's own features and processes would cost more CPU time than the page.
BROWSER_OPTIONS=(--headless --no-sandbox --no-zygote --no-first-run --hide-scrollbars --in-process-gpu --disable-gpu --disable-quic
	--disable-software-rasterizer --disable-background-networking --disable-component-update --disable-sync --disable-extensions
	"--disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,WebUIOmniboxPopup,WebUIOmniboxAimPopup")

need_browser() { type -P chromedriver >/dev/null || skip "chromium-driver is not installed"; }

# browser_start COMMAND…: in the network namespace that COMMAND enters.  Sets BROWSER_URL, the address of the session there.
browser_start() {
	local options session
	BROWSER_ENTER=("$@") BROWSER_URL=http://127.0.0.1:9515
	# The browser ends with the driver's PID namespace.
	"$@" setpriv --pdeathsig KILL unshare --pid --fork --kill-child --mount-proc chromedriver --port=9515 >/dev/null 2>&1 3>&- 4>&- &
	BROWSER_PID=$!
	disown
	wait_for_server tcp 9515 "$@"
	printf -v options '"%s",' "${BROWSER_OPTIONS[@]}" "--user-data-dir=$BATS_TEST_TMPDIR/browser"
	session=$(webdriver /session '{"capabilities": {"alwaysMatch": {"goog:chromeOptions": {"args": ['"${options%,}"']}}}}' .sessionId)
	BROWSER_URL+=/session/$session
}

# browser_teardown: after a failure, it prints the page's text
browser_teardown() {
	[[ -n ${BROWSER_PID:-} ]] || return 0
	[[ -n ${BATS_TEST_COMPLETED:-} ]] || js 'return document.body.innerText' >&2 || :
	# The CPU time of a killed PID namespace would be missing from the file's total.
	{ "${BROWSER_ENTER[@]}" curl -sf -m 30 "${BROWSER_URL%/session/*}/shutdown" >/dev/null && wait_for 10 is_dead "$BROWSER_PID"; } ||
		kill -KILL "$BROWSER_PID" 2>/dev/null || :
}

# webdriver PATH [BODY [FILTER]]: print the value of the session's response, or the part that a jq filter selects
webdriver() {
	local response
	response=$("${BROWSER_ENTER[@]}" curl -sSf -m 120 "$BROWSER_URL$1" ${2:+-d "$2"}) && jq -r ".value${3:-}" <<<"$response"
}

browser_open() { webdriver /url "{\"url\": \"$1\"}" >/dev/null; }
browser_screenshot() { webdriver /screenshot | base64 -d >"$1"; }

# browser_resize WIDTH HEIGHT [SCALE]
browser_resize() {
	webdriver /goog/cdp/execute '{"cmd": "Emulation.setDeviceMetricsOverride",
		"params": {"width": '"$1"', "height": '"$2"', "deviceScaleFactor": '"${3:-1}"', "mobile": false}}' >/dev/null
}

# js SCRIPT: print what it returns in the page.  The script is one line.
js() {
	local script=${1//\\/\\\\}
	webdriver /execute/sync "{\"script\": \"${script//\"/\\\"}\", \"args\": []}"
}

# page_text SELECTOR: print the texts of those elements, joined by |
page_text() { js "return [...document.querySelectorAll('$1')].map(e => e.innerText.replace(/\s+/g, ' ')).join('|')"; }
page_shows() { [[ $(page_text "$1") == *"$2"* ]]; }
