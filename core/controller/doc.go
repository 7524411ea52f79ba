// Package controller assembles and runs one controller. It is the only package that imports all components.
// It connects them and sets their start and stop order, and has no logic of its own.
package controller
