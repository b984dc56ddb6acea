// Package names decides which local repository a name means (ADR 46). Pulls, pushes, commands, forms and objects all
// ask it.
//
// It reads nothing by itself: all that it knows comes from [Facts].
package names
