// Package promises tests what appliance/doc/compatibility.md promises. Every later program must have the names of an earlier
// release, and must read the data that an earlier release has stored. README.md says what to add at each release.
package promises
