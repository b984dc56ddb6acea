// Package bundlecmd has the commands for air-gapped sites: skerry bundle and skerry ready. It reads the flags and
// prints the results. The packages in airgap and openshift do the work.
package bundlecmd
