// Package status asks the parts of a node for their state. A [Reporter] builds the status with its list of problems,
// and [Facts] is the answer for the status of the configuration objects.
package status
