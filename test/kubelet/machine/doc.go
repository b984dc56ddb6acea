// Package machine runs a Kubernetes cluster of one machine for a test: etcd, the API server, its controllers, the
// scheduler, kubelet, containerd, kube-proxy and CoreDNS. The machine has network, mount, UTS, IPC, PID and cgroup
// namespaces of its own, and no route to the outside. Several machines can run at once.
//
// A [Machine] runs shell lines as its administrator. A [Registry] is a client of Skerry in the cluster.
//
// On the machine, /etc, /opt, /usr, /var/lib and /var/log are overlays, so a test may change them. The machine has the
// program under test as /usr/bin/skerry and as the image [SkerryImage]. Six local volumes are kept when their claims
// are deleted.
//
// [Machine.Join] adds further machines. The cluster has no Ingress controller and no load balancer, and does not
// enforce NetworkPolicies. The package needs root. make kubelet installs the programs.
package machine
