// Package check has example health checks to copy into a scaffolded plugin. See docs/plugins/cookbook/checks.md.
package check
