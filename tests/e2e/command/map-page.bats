#!/usr/bin/env bats
# SPDX-License-Identifier: GPL-2.0-or-later
#
# The page of heddle map in Chromium, on replayed responses.  The cases are in map_page.py, so that they share one browser.
#
# covers: cli/map/page/*

load ../../lib/command
load ../../lib/browser

setup() {
	need_browser
	lab_setup
	heddle_setup
}
teardown() {
	browser_teardown
	lab_teardown
}

@test "the page shows blocked clients, fixes, crashes, lists, services, odd data and a stopped server, and searches 300 containers" {
	background host "${HEDDLE_CMD[@]}" map >"$BATS_TEST_TMPDIR/url" 2>/dev/null
	browser_start in_ns host
	wait_for test -s "$BATS_TEST_TMPDIR/url"
	in_ns host python3 "$BATS_TEST_DIRNAME/map_page.py" "$(<"$BATS_TEST_TMPDIR/url")" "$BROWSER_URL"
}
