// Package plain reads text that people write, and makes text safe to show that others send. It limits the size of such
// text, and what YAML and JSON become when they are decoded (ADR 54). It does not know what a document means.
package plain
