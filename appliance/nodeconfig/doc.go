// Package nodeconfig configures the container runtime of a machine to pull images through this registry.
//
//	site := nodeconfig.Site{Endpoints: …, CA: …, Upstreams: …}
//	plan, err := machine.Plan(site, nodeconfig.Containerd) // the files, and notes for the administrator
//	changes, err := machine.Install(plan, nil)
//	verdict := machine.Judge(plan, program)
//	changes, err = machine.Remove(nodeconfig.Containerd)
//
// [Site.Plan] is a pure function. A [Machine] keeps two records for each file that it writes. The previous content lets
// it undo the change. The content that it wrote lets it recognize later changes by other programs.
//
// The package only reads and writes files. It contacts no registry and runs no program. It writes no passwords,
// because each runtime has a safer place for them than world-readable files.
package nodeconfig
