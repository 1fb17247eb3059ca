/* SPDX-License-Identifier: GPL-2.0-or-later */
/* plane_test - the data plane and the load balancer, in a network namespace of their own */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "lib/base/cleanup.h"
#include "lib/firewall/nft/table-names.h"
#include "netd/plane/private.h"
#include "netd/plane/services/private.h"
#include "tests/unit/lab.h"

static void a_failed_tunnel_filter_is_installed_later(void **state)
{
	static const struct plane_ports ports = { .netd_port = 4794,
						  .vxlan_port = 4789,
						  .relayed_wg_port = 51820 };
	AUTO_FD int null = -1;
	AUTO_FD int saved = -1;
	struct ev_loop *loop;
	struct plane *p;

	(void)lab_nl(state);
	loop = ev_loop_new(0);
	assert_done(plane_new(loop, NULL, &p, &lab_err));
	assert_done(plane_flush_to_kernel(p, &lab_err));

	/* Requests fail while the socket is replaced by a file. */
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	saved = dup(nl_fd(p->nft));
	assert_true(dup2(null, nl_fd(p->nft)) >= 0);
	assert_true(plane_set_tunnel_udp_ports(p, &ports, &lab_err) < 0);
	assert_true(dup2(saved, nl_fd(p->nft)) >= 0);

	assert_done(plane_flush_to_kernel(p, &lab_err));
	lab_expect("nft list chain inet " FILTER_TABLE " encrypted_input | grep -c 'dport 4794'",
		   "2\n");

	plane_free(p);
	ev_loop_destroy(loop);
}

static void a_failing_tunnel_filter_does_not_block_the_vxlan_filter(void **state)
{
	static const struct plane_ports ports = { .netd_port = 4794,
						  .vxlan_port = 4789,
						  .relayed_wg_port = 51820 };
	static const struct plane_network net = { .id = { "web" },
						  .name = "web",
						  .vni = 77,
						  .vxlan_port = 4789,
						  .gateway_mac = { 2, 0, 0, 0, 0, 1 },
						  .node_mac = { 2, 0, 0, 0, 0, 2 } };
	static const struct ip_addr own = { AF_INET, { 192, 0, 2, 2 } };
	struct ev_loop *loop;
	struct plane *p;

	(void)lab_nl(state);
	loop = ev_loop_new(0);
	assert_done(plane_new(loop, NULL, &p, &lab_err));
	assert_done(plane_set_vtep(p, &own, &lab_err));
	assert_done(plane_set_tunnel_udp_ports(p, &ports, &lab_err));
	assert_done(plane_configure_network(p, &net, &lab_err));
	assert_done(plane_flush_to_kernel(p, &lab_err));

	/* A chain cannot be replaced while another chain jumps to it. */
	lab_expect(
		"nft 'delete table inet " FILTER_TABLE "; table inet " FILTER_TABLE
		" { chain encrypted_received { }; chain own { jump encrypted_received; }; }' 2>&1",
		"");
	p->vxlan_filter_dirty = true;
	assert_int_equal(plane_flush_to_kernel(p, &lab_err), -EBUSY);
	lab_expect("nft list chain inet " FILTER_TABLE " received | grep -c drop", "1\n");
	lab_expect("nft list set inet " FILTER_TABLE " networks | grep -c 4789", "1\n");

	lab_expect("nft flush chain inet " FILTER_TABLE " own 2>&1", "");
	assert_done(plane_flush_to_kernel(p, &lab_err));
	lab_expect("nft list chain inet " FILTER_TABLE " encrypted_input | grep -c 'dport 4794'",
		   "2\n");

	plane_free(p);
	ev_loop_destroy(loop);
}

/* The list of their bridges is built while the new network is not yet counted.  SAN=1 checks it. */
static void several_networks_with_fastpath_are_served(void **state)
{
	static const struct ip_addr own = { AF_INET, { 192, 0, 2, 2 } };
	struct ev_loop *loop;
	struct plane *p;

	(void)lab_nl(state);
	loop = ev_loop_new(0);
	assert_done(plane_new(loop, NULL, &p, &lab_err));
	assert_done(plane_set_vtep(p, &own, &lab_err));
	for (uint8_t i = 1; i <= 5; i++) {
		const struct plane_network net = { .id = { { i } },
						   .name = "web",
						   .vni = i,
						   .vxlan_port = 4789,
						   .fastpath = FASTPATH_FORCED,
						   .gateway_mac = { 2, 0, 0, 0, i, 1 },
						   .node_mac = { 2, 0, 0, 0, i, 2 } };

		assert_done(plane_configure_network(p, &net, &lab_err));
	}
	assert_done(plane_flush_to_kernel(p, &lab_err));
	lab_expect("ip -oneline link show type bridge | wc -l", "5\n");

	plane_free(p);
	ev_loop_destroy(loop);
}

static int listen_on(uint16_t port)
{
	const struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (const struct sockaddr *)&any, sizeof(any)), 0);
	assert_int_equal(listen(fd, 1), 0);

	return fd;
}

static void clear_scan(struct load_balancer *b)
{
	element_list_unref_all(&b->elements, &b->host_listeners);
	elements_free_nft_cache(&b->elements);
	hash_table_clear(&b->services);
}

static void a_failed_scan_keeps_the_ports_of_listeners(void **state)
{
	struct lb_port port = { .published_port = 8080, .proto = IPPROTO_TCP };
	struct kernel_service s = { .ports = &port, .n_ports = 1 };
	struct load_balancer b = { 0 };
	struct rlimit before;
	int fd, r;

	(void)lab_nl(state);
	fd = listen_on(port.published_port);
	hash_table_add(&b.services, &s.node, 1);
	assert_done(lb_scan_host_listeners(&b, &lab_err));
	assert_int_equal(b.host_listeners.count, 1);

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, before.rlim_max }), 0);
	r = lb_scan_host_listeners(&b, &lab_err);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(r, -EMFILE);
	assert_int_equal(b.host_listeners.count, 1);

	clear_scan(&b);
	close(fd);
}

static void a_listener_is_found_among_many_published_ports(void **state)
{
	static struct lb_port ports[3000];
	struct kernel_service s = { .ports = ports, .n_ports = ARRAY_SIZE(ports) };
	struct load_balancer b = { 0 };
	int fd;

	(void)lab_nl(state);
	for (size_t i = 0; i < s.n_ports; i++)
		ports[i] = (struct lb_port){ .published_port = (uint16_t)(10000 + i),
					     .proto = IPPROTO_TCP };
	fd = listen_on(ports[s.n_ports - 1].published_port);
	hash_table_add(&b.services, &s.node, 1);
	assert_done(lb_scan_host_listeners(&b, &lab_err));
	assert_int_equal(b.host_listeners.count, 1);

	clear_scan(&b);
	close(fd);
}

static void a_shared_vtep_stays_until_its_last_node_is_removed(void **state)
{
	static const struct node_id first = { { 1 } }, second = { { 2 } };
	static const struct ip_addr vtep = { AF_INET, { 192, 0, 2, 1 } }, none = { 0 };
	struct ev_loop *loop;
	struct load_balancer *b;
	struct plane *p;

	(void)lab_nl(state);
	loop = ev_loop_new(0);
	assert_done(plane_new(loop, NULL, &p, &lab_err));
	assert_done(lb_new(loop, p, &b, &lab_err));
	assert_done(routing_mesh_ref(b));
	assert_done(lb_set_mesh_peer(b, &first, &vtep, &lab_err));
	assert_done(lb_set_mesh_peer(b, &second, &vtep, &lab_err));

	assert_done(lb_set_mesh_peer(b, &first, &none, &lab_err));
	assert_int_equal(p->nets->fdb.n_desired[ENTRY_PEER], 1);
	assert_int_equal(p->nets->fdb.n_desired[ENTRY_FDB], 1);
	assert_done(lb_set_mesh_peer(b, &second, &none, &lab_err));
	assert_int_equal(p->nets->fdb.n_desired[ENTRY_PEER], 0);

	lb_free(b);
	plane_free(p);
	ev_loop_destroy(loop);
}

/* After a flush of the ruleset, nothing tells a new netd the zones of open connections. */
static void a_conntrack_zone_does_not_depend_on_the_order_of_nodes(void **state)
{
	static const struct node_id ids[] = { { { 1 } }, { { 2 } } };
	static const struct ip_addr vtep = { AF_INET, { 192, 0, 2, 1 } };
	uint32_t marks[2][2];

	(void)lab_nl(state);
	for (int run = 0; run < 2; run++) {
		struct ev_loop *loop = ev_loop_new(0);
		struct load_balancer *b;
		struct plane *p;

		assert_done(plane_new(loop, NULL, &p, &lab_err));
		assert_done(lb_new(loop, p, &b, &lab_err));
		assert_done(routing_mesh_ref(b));
		marks[run][run] = mesh_get_node_fwmark(b, &ids[run], &vtep);
		marks[run][!run] = mesh_get_node_fwmark(b, &ids[!run], &vtep);
		lb_free(b);
		plane_free(p);
		ev_loop_destroy(loop);
	}
	assert_int_not_equal(marks[0][0], marks[0][1]);
	assert_memory_equal(marks[0], marks[1], sizeof(marks[0]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_failed_tunnel_filter_is_installed_later,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(
			a_failing_tunnel_filter_does_not_block_the_vxlan_filter, lab_setup,
			lab_teardown),
		cmocka_unit_test_setup_teardown(several_networks_with_fastpath_are_served,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_failed_scan_keeps_the_ports_of_listeners,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_listener_is_found_among_many_published_ports,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(a_shared_vtep_stays_until_its_last_node_is_removed,
						lab_setup, lab_teardown),
		cmocka_unit_test_setup_teardown(
			a_conntrack_zone_does_not_depend_on_the_order_of_nodes, lab_setup,
			lab_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
