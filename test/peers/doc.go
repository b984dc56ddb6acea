// Package peers has the servers that a registry contacts in several tests, and their private CA.
package peers
