// Package policy holds the example scheduling policies of docs/plugins/cookbook/policies.md. To use one, copy its
// file into a directory made by `rowel plugin new policy NAME`, and pass its value to sdk.Register.
package policy
