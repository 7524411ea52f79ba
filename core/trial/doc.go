// Package trial tests a plugin on synthetic clusters, in the real host and with its limits. Plugin authors
// use it before installation. It contacts no controller.
package trial
