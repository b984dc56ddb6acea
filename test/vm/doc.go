// Package vm tests the Debian package on a virtual machine with its own kernel, a data disk and a power switch.
//
// Its test has the tag vm, and make vm runs it. QEMU emulates the processor, so it takes minutes and is not part of
// make test-all. A power cut loses the page cache of the machine, but tears no write; test/crash/powerloss does that.
package vm
