# SPDX-License-Identifier: GPL-2.0-or-later
#
# heddle as the pods' network: kubectl apply -f heddle.yaml
# docs/kubernetes.md describes it.
apiVersion: v1
kind: Namespace
metadata:
  name: heddle
  labels:
    pod-security.kubernetes.io/enforce: privileged
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: heddle
  namespace: heddle
data:
  # overlay: VXLAN between the nodes, whatever lies between them.  routes: each node's podCIDR, and
  # routes, for nodes in one network.  docs/kubernetes.md has the steps to change it.
  network: overlay
  # The addresses of all pods, as the controller manager's --cluster-cidr: one range, or one of each family,
  # "10.244.0.0/16,fd00:10:244::/56".  Empty: as kubeadm was told (--pod-network-cidr).
  pod-cidr: ""
  # More lines for netd's configuration, such as "vxlan-port = 8472".
  netd.conf: ""
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: heddle
  namespace: heddle
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: heddle
rules:
- apiGroups: [""]
  resources: [nodes, namespaces, pods]
  verbs: [list, watch]
# The conditions NetworkUnavailable and HeddleReady.
- apiGroups: [""]
  resources: [nodes/status]
  verbs: [patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, watch]
# For "heddle why" alone.
- apiGroups: [""]
  resources: [services]
  verbs: [get, list]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: heddle
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: heddle
subjects:
- {kind: ServiceAccount, name: heddle, namespace: heddle}
---
# The key of the nodes' cluster is in one Secret, which the first node creates.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: heddle
  namespace: heddle
rules:
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [heddle-cluster]
  verbs: [list, watch, patch, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: heddle
  namespace: heddle
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: heddle
subjects:
- {kind: ServiceAccount, name: heddle, namespace: heddle}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: heddle
  namespace: kube-system
rules:
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [kubeadm-config]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: heddle
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: heddle
subjects:
- {kind: ServiceAccount, name: heddle, namespace: heddle}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: heddle
  namespace: heddle
spec:
  selector:
    matchLabels: {app: heddle}
  updateStrategy:
    rollingUpdate: {maxUnavailable: 10%}
  template:
    metadata:
      labels: {app: heddle}
    spec:
      hostNetwork: true
      # Under SELinux, container_t may not write to the host paths below.  Other hosts ignore this.
      securityContext:
        seLinuxOptions: {type: spc_t}
      priorityClassName: system-node-critical
      serviceAccountName: heddle
      terminationGracePeriodSeconds: 10
      nodeSelector: {kubernetes.io/os: linux}
      tolerations:
      - operator: Exists
      initContainers:
      - name: install
        image: heddle:3.1.0
        imagePullPolicy: IfNotPresent
        args:
        - install
        - --node=$(NODE)
        - --address=$(ADDRESS)
        - --netd-conf=$(NETD_CONF)
        env: &env
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        - {name: NETWORK, valueFrom: {configMapKeyRef: {name: heddle, key: network}}}
        - {name: POD_CIDR, valueFrom: {configMapKeyRef: {name: heddle, key: pod-cidr}}}
        - {name: NETD_CONF, valueFrom: {configMapKeyRef: {name: heddle, key: netd.conf}}}
        securityContext:
          readOnlyRootFilesystem: true
          # Some installers give /opt/cni/bin and /etc/cni/net.d to a user other than root.
          capabilities: {drop: [ALL], add: [DAC_OVERRIDE]}
        volumeMounts:
        - {name: bin, mountPath: /host/opt/cni/bin}
        - {name: conf, mountPath: /host/etc/cni/net.d}
        - {name: run, mountPath: /run/heddle}
      containers:
      # Packets flow while it is stopped or replaced, except to pods that start meanwhile on other nodes.
      - name: netd
        image: heddle:3.1.0
        imagePullPolicy: IfNotPresent
        command: [netd, --config=/run/heddle/netd.conf]
        # Without a request it gets next to no time on a busy node, and new pods wait for it.
        resources: {requests: {cpu: 100m, memory: 32Mi}}
        # The agent knows whether netd answers.
        livenessProbe:
          httpGet: {host: 127.0.0.1, port: 4795, path: /healthz}
          periodSeconds: 30
          failureThreshold: 6
        securityContext:
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL], add: [NET_ADMIN, NET_RAW]}
        volumeMounts:
        - {name: run, mountPath: /run/heddle}
        - {name: locks, mountPath: /run/cni}
        - {name: data, mountPath: /var/lib/heddle}
      - name: agent
        image: heddle:3.1.0
        imagePullPolicy: IfNotPresent
        args:
        - --node=$(NODE)
        - --address=$(ADDRESS)
        - --network=$(NETWORK)
        - --pod-cidr=$(POD_CIDR)
        env: *env
        resources: {requests: {cpu: 50m, memory: 16Mi}}
        readinessProbe:
          httpGet: {host: 127.0.0.1, port: 4795, path: /readyz}
          periodSeconds: 5
        livenessProbe:
          httpGet: {host: 127.0.0.1, port: 4795, path: /livez}
          periodSeconds: 30
        securityContext:
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL], add: [NET_ADMIN, DAC_OVERRIDE]}
        volumeMounts:
        - {name: conf, mountPath: /host/etc/cni/net.d}
        - {name: run, mountPath: /run/heddle}
        - {name: locks, mountPath: /run/cni}
      volumes:
      - {name: bin, hostPath: {path: /opt/cni/bin, type: DirectoryOrCreate}}
      - {name: conf, hostPath: {path: /etc/cni/net.d, type: DirectoryOrCreate}}
      - {name: run, hostPath: {path: /run/heddle, type: DirectoryOrCreate}}
      - {name: locks, hostPath: {path: /run/cni, type: DirectoryOrCreate}}
      - {name: data, hostPath: {path: /var/lib/heddle, type: DirectoryOrCreate}}
