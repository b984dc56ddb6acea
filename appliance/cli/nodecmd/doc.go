// Package nodecmd has the commands that configure a machine's container runtimes: skerry trust, skerry node-config and
// skerry node-sync. Package nodeconfig plans and writes the mirror configuration, but contacts no registry and runs no
// program. The commands do both.
package nodecmd
