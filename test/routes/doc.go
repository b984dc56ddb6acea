// Package routes sends every shape of image through every route between real registries, stops the source, and checks
// that each part has arrived.
package routes
