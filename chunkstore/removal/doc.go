// Package removal takes paths out of all snapshots of a repository, and says which files nothing needs any more once that counts.
//
// It deletes nothing that has to stay for now. [Rewrite] stores each snapshot that has one of the paths again without them, and writes anew
// what remains needed of packs that also hold what only they needed. What is surplus then is left where it is and named: it is for the caller
// to have that released, perhaps after other places have the new files, and to delete it. Until then the repository is as sound as it was and
// gives back everything, whatever stops the work at any point. [Check] proves, at that later time, that the surplus can go.
//
// What other snapshots hold as well, byte for byte, stays: a chunk is not anybody's own.
//
// Where files are lost, what cannot be traced to a snapshot may be all that is left of one, and stays. Only what was traced to the paths
// goes then, and [Plan.Untraced] says if that may not be all. A lost directory may name some of that too, so ask [Hidden] first.
// [Salvage] takes what is missing from packs that a rewrite has replaced, and [Remains] says whether files that came later need another.
package removal
