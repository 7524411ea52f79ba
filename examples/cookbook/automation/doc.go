// Package automation has example automations to copy into a scaffolded plugin. See docs/plugins/cookbook/automations.md.
package automation
