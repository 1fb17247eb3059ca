/* SPDX-License-Identifier: GPL-2.0-or-later */
/* kubernetes-pod-query - pass a query about a pod to heddle's Kubernetes agent */
#ifndef WHY_KUBERNETES_POD_QUERY_H
#define WHY_KUBERNETES_POD_QUERY_H

struct err;
struct why;

/* Has the agent answer the whole query. Return: 0, or a negative errno. */
int why_query_pod_agent(struct why *w, struct err *e);

#endif
