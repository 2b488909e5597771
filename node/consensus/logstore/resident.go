package logstore

import "path/filepath"

// residentBytes is how much of the log is read before its mapped pages are released. Raft reads all entries behind the snapshot at a start.
const residentBytes = 8 << 20

// entryOverheadBytes estimates what an entry takes in the file beside its data.
const entryOverheadBytes = 256

// noteRead keeps the pages that were read from counting as the process's memory. It never waits: a later read tries again.
func (f *boltFile) noteRead(dataBytes int) {
	if f.readBytes.Add(int64(dataBytes+entryOverheadBytes)) < residentBytes || !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	f.readBytes.Store(0)
	if _, err := f.store.FirstIndex(); err == nil { // else it is closed, and a mapping of the file is another store's
		releaseMapping(filepath.Join(f.dir, BoltFile))
	}
}
