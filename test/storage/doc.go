// Package storage judges Skerry with its blobs in an object store: S3 as
// versitygw, SeaweedFS and Garage serve it, Google Cloud Storage as
// fake-gcs-server does, Azure as Azurite does. They run on the loopback
// interface, from programs that servers/go.mod, azurite/package-lock.json and
// tools.mk pin and packaging/tools installs; PATH must lead to them. See make
// storage. make swift runs some of the tests with Debian's OpenStack Swift.
package storage
