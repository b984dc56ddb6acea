// Package node tests whole nodes and clusters inside the test process, in fake time and on a network in memory. The
// tests are one package, because each further package would link the server again. This is a complete test, in package
// node_test:
//
//	func TestAnImageSurvivesARestart(t *testing.T) {
//		faketime.Parallel(t)
//		n := newNode(t)
//		content := ocitest.Tar(t, ocitest.Text("hello.txt", "hello"))
//		n.pushImage("team/app", "v1", ocitest.NewImage("app", content))
//		n.stop()
//		n = start(t, appliance.Config{Data: n.data})
//		n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
//		n.pull(content) // a blob of team/app
//	}
//
// A cluster numbers its nodes from 0. c.public(i) is a client like n, and c.local(i) is one of the control API:
//
//	c := startCluster(t, faketime.Addresses(3))
//	c.stops[0]() // returns when the others have a leader
//	c.public(1).push("team/app", "v1", []byte("one"))
//	c.start(0)
//	c.public(0).pull([]byte("one"))
//
// Package faketime has the servers, the clients and the subtests for fake time. A test that calls the product directly
// with a context must pass faketime.Context, if the call dials. A test of real processes, sockets or disks calls
// t.Parallel instead, and then the same helpers use loopback and real time.
//
// Starts, stops and joins return when the cluster has settled. Call settle after a change that all nodes must know.
// Call unsettled before a step whose first moment the test examines. The helpers of corruption never settle.
//
// A node stops when its test ends. Helpers that three or more files use belong in the files kit_TOPIC_test.go:
//
//	node        one node, requests and polling     newNode, start, n.want, n.client, eventually, succeeds
//	image       blobs and images                   n.push, n.pushImage, n.putBlob, layer
//	access      tokens and roles                   n.robot, n.grant, n.wantAs
//	objects     configuration objects              n.apply, n.config, n.wantCondition
//	cluster     several nodes                      startTwo, startThree, and startCluster for restarts
//	settle      the barrier                        settle, unsettled
//	upstream    other registries and bundles       startCache, newProxy, bundleOf
//	gate        verdicts and blocks                n.gate, n.judgeAll, n.block, runnable
//	corruption  nodes with damaged files           startCorruptible
//	disk        full disks, with the tag system    smallDisk, fillDisk
//	s3          a fake object store                openS3
//	bucket      real processes with a bucket       openEndpoint, startProcess
//	kubernetes  a fake API server                  fakeKubernetes, kubeconfig
//	webhook     a receiver of events               newReceiver, n.applyWebhook
//	metrics     the values of metrics              startWithMetrics, n.metric
//	log         the messages of a node             logBuffer, discardLogger
//	parts       steps that no request can cause    withClock, evictBlob, putObject
package node
