// Package vm tests the Debian package on a virtual machine with its own kernel, a data disk and a power switch.
//
// Its tests have the tag vm, and make vm runs them. QEMU emulates the processor, so they take minutes and are not in
// make test-all. A power cut loses the page cache of the machine, but tears no write; test/crash/powerloss does that.
package vm
