// Package inspection reads a centre's inspection settings into the schemes and options of package fournature.
package inspection
