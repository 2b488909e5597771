// Command dengbei-signer signs for a node with Ed25519 keys in a PKCS#11 token. It is the only program that needs cgo, and imports nothing
// of the node: all that it knows is in docs/formats/signer.md.
//
//	dengbei-signer --socket PATH --module LIBRARY --token LABEL --pin-file FILE
package main
