// Package structure has only tests. They check the source tree against the parts and layers of
// docs/architecture.md, and against conventions that the compiler cannot enforce.
package structure
