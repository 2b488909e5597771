// Package keyring keeps a centre's secret keys. It signs in the centre's name, and seals and opens the hidden fields of records.
package keyring
