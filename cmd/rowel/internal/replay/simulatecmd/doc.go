// Package simulatecmd implements "rowel simulate", and the replay that ends "rowel assess".
package simulatecmd
