#!/bin/bash
# boot.sh STATE is the first process of the machine. It starts the cluster, and creates STATE/ready or STATE/failed.
# Then it starts each program whose name is written to /run/machine/start.
# With NUMBER and FIRST, the machine joins the cluster of the machine whose STATE is FIRST.
set -euo pipefail
state=$1 number=${NUMBER:-1} first=${FIRST:-}
host=node$number plane=10.99.0.1 node=10.99.0.$number pods=10.244.$((number - 1)).0/24 services=10.96.0.0/16
etc=/etc/kubernetes pki=/etc/kubernetes/pki unlimited=false
[ $$ = 1 ] || { echo "boot.sh must run in namespaces of its own" >&2; exit 1; }
trap 'touch "$state/failed"' EXIT

# await WHAT COMMAND repeats the command for up to five minutes.
await() {
	local what=$1 end=$((SECONDS + 300))
	shift
	until "$@" >/dev/null 2>&1; do
		((SECONDS < end)) || { echo "timed out waiting for $what" >&2; exit 1; }
		sleep 0.3
	done
}

# start NAME runs a program in the background. The programs collect their garbage rarely, which saves CPU.
start() {
	GOGC=400 "run-$1" </dev/null >>"$state/log/$1.log" 2>&1 &
	echo $! >"/run/machine/$1.new"
	mv "/run/machine/$1".{new,pid}
}

# cable creates eth0: a bridge on the first machine, and a link to that bridge on the others. It needs the /proc of the
# outside.
cable() {
	if [ -z "$first" ]; then
		ip link add eth0 address 02:00:00:00:00:01 type bridge
		return
	fi
	local there
	there=/proc/$(cat "$first/pid")/ns/net
	ip link add eth0 type veth peer name "$host" netns "$there"
	nsenter --net="$there" ip link set "$host" master eth0 up
}

# files keeps all writes to the usual directories in STATE, and makes the global settings of the kernel read-only.
files() {
	local dir name pid
	read -r pid _ </proc/self/stat # still the /proc of the outside
	echo "$pid" >"$state/pid"
	mount -t proc proc /proc
	for dir in /etc /opt /usr /var/lib /var/log; do
		name=$state/overlay/${dir//\//_}
		mkdir -p "$name/upper" "$name/work"
		mount -t overlay overlay -o "lowerdir=$dir,upperdir=$name/upper,workdir=$name/work" $dir
	done
	for dir in /var/lib/kubelet /var/lib/containerd /var/log/pods; do
		mkdir -p "$state/${dir##*/}" $dir
		mount --bind "$state/${dir##*/}" $dir
	done
	mount -t tmpfs tmpfs /run
	mkdir /run/machine
	mount --make-rshared /
	ln -sf "$state/bin/skerry" /usr/bin/skerry
	rm -rf $etc /etc/skerry /etc/containerd /etc/cni /var/lib/cni
	# Kubelet would change three settings of the real machine. It finds plain files with its values instead.
	for dir in /proc/sys/{vm,kernel,fs}; do mount --bind -o ro $dir $dir; done
	for name in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		echo "${name#*=}" >"/run/machine/${name//\//.}"
		mount --bind "/run/machine/${name//\//.}" "/proc/sys/${name%=*}"
	done
}

# cgroups mounts /sys again, so that the machine sees only its own cgroups and network devices.
cgroups() {
	local kind name
	kind=$(stat -fc %T /sys/fs/cgroup)
	umount --lazy /sys
	mount -t sysfs -o ro sysfs /sys
	if [ "$kind" = cgroup2fs ]; then
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
		# A cgroup v2 has only the controllers that its parent passes on. So the pods get no limits, and need none.
		unlimited=true
		return
	fi
	mount -t tmpfs tmpfs /sys/fs/cgroup
	for name in $(cut -d: -f2 /proc/self/cgroup); do
		mkdir "/sys/fs/cgroup/${name#name=}"
		mount -t cgroup -o "${name/#name=/none,name=}" cgroup "/sys/fs/cgroup/${name#name=}"
	done
}

# network has a default route, because the rules of kube-proxy need one. The route leads nowhere.
network() {
	hostname $host
	rm -f /etc/hosts /etc/resolv.conf
	printf '127.0.0.1 localhost\n%s %s\n' $node $host >/etc/hosts
	echo "nameserver 127.0.0.1" >/etc/resolv.conf
	ip link set lo up
	ip address add $node/24 dev eth0
	ip link set eth0 up
	ip route add default dev eth0
	for n in $(seq 9); do
		[ "$n" = "$number" ] || ip route add "10.244.$((n - 1)).0/24" via "10.99.0.$n"
	done
	for name in ipv4/ip_forward bridge/bridge-nf-call-iptables netfilter/nf_conntrack_tcp_be_liberal; do
		echo 1 >/proc/sys/net/$name
	done
	mkdir -p /etc/cni/net.d
	cat >/etc/cni/net.d/10-pods.conflist <<-END
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "cni0",
		  "isDefaultGateway": true, "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "$pods"}}]}
	END
}

settings() {
	mkdir -p /etc/containerd/certs.d $etc
	cat >/etc/containerd/config.toml <<-END
		version = 2
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/pause:1"
		restrict_oom_score_adj = true
		disable_apparmor = true
		disable_cgroup = $unlimited
		cni.bin_dir = "/usr/lib/cni"
		registry.config_path = "/etc/containerd/certs.d"
	END
	cat >$etc/kubeadm.yaml <<-END
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: InitConfiguration
		localAPIEndpoint: {advertiseAddress: $plane}
		nodeRegistration: {criSocket: "unix:///run/containerd/containerd.sock"}
		---
		apiVersion: kubeadm.k8s.io/v1beta4
		kind: ClusterConfiguration
		kubernetesVersion: $(kubeadm version -o short)
		encryptionAlgorithm: ECDSA-P256
		networking: {serviceSubnet: $services}
	END
	cat >$etc/kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		authentication: {x509: {clientCAFile: $pki/ca.crt}}
		tlsCertFile: $pki/apiserver.crt
		tlsPrivateKeyFile: $pki/apiserver.key
		cgroupDriver: cgroupfs
		failCgroupV1: false
		failSwapOn: false
		oomScoreAdj: 0
		clusterDNS: [$plane]
		clusterDomain: cluster.local
		evictionHard: {nodefs.available: 100Mi, imagefs.available: 100Mi}
		imageGCHighThresholdPercent: 100
		localStorageCapacityIsolation: false
		syncFrequency: 10s
		nodeStatusUpdateFrequency: 5s
		featureGates: {KubeletCrashLoopBackOffMax: true}
		crashLoopBackOff: {maxContainerRestartPeriod: 3s}
	END
	if $unlimited; then printf 'cgroupsPerQOS: false\nenforceNodeAllocatable: []\n' >>$etc/kubelet.yaml; fi
	echo KUBELET_EXTRA_ARGS= >/etc/default/kubelet
	# Names outside of the cluster do not exist.
	cat >$etc/Corefile <<-END
		.:53 {
		    bind $node
		    errors
		    kubernetes cluster.local in-addr.arpa {
		        kubeconfig $KUBECONFIG
		        ttl 30
		    }
		    loadbalance
		}
		. {
		    bind 127.0.0.1
		    template ANY ANY {
		        rcode NXDOMAIN
		    }
		}
	END
	if [ -z "$first" ]; then
		kubeadm init phase certs all --config $etc/kubeadm.yaml
	else
		cp -r "$first/overlay/_etc/upper/kubernetes/pki" $pki
	fi
	kubeadm init phase kubeconfig all --config $etc/kubeadm.yaml
}

run-containerd() { exec containerd; }

run-coredns() { exec coredns -conf $etc/Corefile; }

# Its data is in memory, so it does not wait for a disk.
run-etcd() { exec etcd --data-dir /run/etcd; }

run-kube-apiserver() {
	exec kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $node \
		--service-cluster-ip-range $services --authorization-mode Node,RBAC --enable-priority-and-fairness=false \
		--enable-admission-plugins NodeRestriction --disable-admission-plugins TaintNodesByCondition \
		--client-ca-file $pki/ca.crt --tls-cert-file $pki/apiserver.crt --tls-private-key-file $pki/apiserver.key \
		--kubelet-client-certificate $pki/apiserver-kubelet-client.crt \
		--kubelet-client-key $pki/apiserver-kubelet-client.key --kubelet-preferred-address-types InternalIP \
		--service-account-issuer https://kubernetes.default.svc.cluster.local \
		--service-account-key-file $pki/sa.pub --service-account-signing-key-file $pki/sa.key \
		--proxy-client-cert-file $pki/front-proxy-client.crt --proxy-client-key-file $pki/front-proxy-client.key \
		--requestheader-client-ca-file $pki/front-proxy-ca.crt --requestheader-allowed-names front-proxy-client \
		--requestheader-username-headers X-Remote-User --requestheader-group-headers X-Remote-Group \
		--requestheader-extra-headers-prefix X-Remote-Extra-
}

# No controller watches the node, so its pods stay while kubelet is stopped or slow.
run-kube-controller-manager() {
	local some=statefulset,deployment,replicaset,daemonset,job,cronjob,disruption,endpoint,endpointslice,namespace
	some+=,garbagecollector,serviceaccount,serviceaccount-token,root-ca-cert-publisher,clusterrole-aggregation
	some+=,persistentvolume-binder,pvc-protection,pv-protection
	exec kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --controllers $some \
		--use-service-account-credentials \
		--service-account-private-key-file $pki/sa.key --root-ca-file $pki/ca.crt --kube-api-qps 400 --kube-api-burst 800
}

run-kube-scheduler() { exec kube-scheduler --kubeconfig $etc/scheduler.conf --leader-elect=false --secure-port 0; }

# The zeros keep it from changing the connection table, which belongs to the real machine.
run-kube-proxy() {
	exec kube-proxy --kubeconfig "$KUBECONFIG" --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 \
		--conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 --oom-score-adj 0
}

run-kubelet() {
	# shellcheck disable=SC2046 # one word for each flag
	exec kubelet --config $etc/kubelet.yaml --kubeconfig $etc/kubelet.conf --node-ip $node --housekeeping-interval 1m \
		$(sed -n 's/^KUBELET_EXTRA_ARGS=//p' /etc/default/kubelet | tr -d '"')
}

# objects prints the default class of volumes, and the permission for kubectl exec and kubectl logs.
objects() {
	cat <<-END
		{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "kubelet-client"},
		 "roleRef": {"kind": "ClusterRole", "name": "system:kubelet-api-admin"},
		 "subjects": [{"kind": "User", "name": "kube-apiserver-kubelet-client"}]}
		{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
		 "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
		 "volumeBindingMode": "WaitForFirstConsumer"}
	END
}

# volumes prints six local volumes of this machine.
volumes() {
	for n in $(seq $((6 * number - 5)) $((6 * number))); do
		mkdir -p "$state/volumes/local-$n/lost+found"
		cat <<-END
			{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "local-$n"},
			 "spec": {"capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local",
			  "local": {"path": "$state/volumes/local-$n"}, "nodeAffinity": {"required": {"nodeSelectorTerms":
			  [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": ["$host"]}]}]}}}}
		END
	done
}

# answers asks with curl, because each start of kubectl costs much CPU.
answers() {
	curl --silent --fail --cacert $pki/ca.crt --cert $pki/apiserver-kubelet-client.crt \
		--key $pki/apiserver-kubelet-client.key "https://$plane:6443/readyz"
}

cable
files
cgroups
network
settings
[ -n "$first" ] || for name in etcd kube-apiserver; do start $name; done
start containerd
await containerd ctr version
for name in "$state"/*.tar; do ctr --namespace k8s.io images import "$name"; done
await "the API server" answers
for name in kubelet kube-proxy; do start $name; done
[ -n "$first" ] || for name in kube-controller-manager kube-scheduler coredns; do start $name; done
{
	[ -n "$first" ] || objects
	volumes
} | kubectl create --validate=false --filename -
await "the node" kubectl wait --for condition=Ready node/$host --timeout 10s
await "the controllers" kubectl get serviceaccount default
mkfifo /run/machine/start
exec 3<>/run/machine/start
touch "$state/ready"
while read -r name <&3; do start "$name" 3<&-; done
