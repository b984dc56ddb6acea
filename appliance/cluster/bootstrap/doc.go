// Package bootstrap lets nodes without a cluster find one, or agree which of them founds it.
//
// All nodes have the same configuration: the peers, and how many nodes to expect. Each node probes every address of
// every peer again and again ([Bootstrap.Next]). It tells the others which nodes it has seen ([Bootstrap.Hello]).
// [Decide] determines the next step from the results alone:
//
//	a node has a used registry                               join it
//	a listed node cannot be asked                            wait
//	fewer nodes than expected answer                         wait
//	nodes have unused registries                             wait until one is left, and join it
//	a node sees other nodes, or expects another number       wait
//	all see the same nodes, and this node is the first       found a cluster
//	all see the same nodes, and another node is the first    wait for it
//
// So no node founds a cluster while there may be one behind an address that does not answer. Two nodes never found one
// at once: the founder has heard from each other node that it sees exactly the same servers, and a set has only one
// first server. Several things can happen meanwhile:
//
//   - The founder crashes before the cluster is on its disk. Then it is empty, and all nodes begin again. If the
//     cluster is on its disk, the founder continues at its next start, and the others wait for it.
//   - A disk is replaced. Then the server is a new one, so the nodes see different servers until all have probed
//     again. If some nodes have joined already, the new server sees them and joins.
//   - The founder disappears from the names that are looked up, for example because its pod moves. The nodes that
//     agreed on it found no cluster with others until a node with its name is back.
//
// A node with an unused registry probes its peers too ([DecideUnused]). It becomes a node without a cluster if it finds
// a used registry, or if all peers have answered and one has an older unused registry.
//
// The package opens no connections. The caller supplies the function that probes an address.
package bootstrap
