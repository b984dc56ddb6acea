// Package routes sends every shape of image through every route between real registries, stops the source, and checks
// that each part has arrived. It also runs each route against a mock registry with the habits of other vendors.
package routes
