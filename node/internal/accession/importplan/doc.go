// Package importplan reads a folder of existing holdings with its catalogues, and divides it into records before anything is copied.
//
// A plan is a SQLite file that can be made again from the source at any time. It holds nothing of a row with a secrecy level but its place,
// and no code, title or path of an item that is or was registered. The package never writes to the source and follows no link in it.
//
// Errors that a custodian can correct match [rpc.ErrInvalid] and have a coded message. Sizes are bytes; paths of files are slash separated,
// in UTF-8, and relative to the source's folder.
package importplan
