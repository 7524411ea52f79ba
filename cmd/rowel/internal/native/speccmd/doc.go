// Package speccmd implements the commands that apply and export the cluster specification.
package speccmd
