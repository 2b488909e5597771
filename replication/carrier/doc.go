// Package carrier is copies of repositories on media that lie in a cupboard (载体): what goes on which, how it lies there, and
// which are to be read again when.
//
// # On the medium
//
// A carrier is a directory that is a BagIt 1.0 bag (RFC 8493), so that whoever finds it can check it without this program:
//
//	carrier.json             what it is: see [Carrier]
//	说明.txt                 how to read it, 中文 and English
//	data/<repository>/…      files of a restic repository, where restic has them
//	data/documents/<hex>     the manifests of its backups, and documents that belong to them
//	manifest-sha256.txt      the digest of each
//	manifest-sm3.txt         likewise
//
// Config and keys lie on every carrier of a repository. What the directories data/<repository> of all its carriers hold, copied into
// one, is the repository.
//
// # Which files
//
// The files of a repository are in the order in which its backups brought them, and a carrier has those from one [Mark] to another. So a
// centre knows from the marks alone what is on carriers and what is not. There may be several sets (套) of carriers, each with everything.
package carrier
