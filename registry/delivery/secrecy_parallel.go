package delivery

import (
	"maps"
	"runtime"
	"sync"
)

// A goroutine searches at least minParallelFiles, and only small ones, since reading a table takes many times its size in memory.
const minParallelFiles, maxParallelBytes, maxSearchers = 256, 64 << 10, 4

// cleanFiles reports by index the files in which a search on several processors has found nothing. The caller searches the others in
// order, so findings and errors do not depend on the number of processors.
func (r *reading) cleanFiles(everyFile bool) []bool {
	clean := make([]bool, len(r.files))
	searchers := min(runtime.GOMAXPROCS(0), maxSearchers, len(r.files)/minParallelFiles)
	if searchers < 2 {
		return clean
	}
	var running sync.WaitGroup
	plain := make([]map[string]bool, searchers)
	for n := range searchers {
		t := r.tree
		t.Plain = maps.Clone(t.Plain)
		plain[n] = t.Plain
		running.Go(func() {
			own, at := newReading(r.ctx, t, r.opt), nesting{everyFile: everyFile, found: newReading(r.ctx, t, Options{})}
			for i := n; i < len(own.files); i += searchers {
				if own.files[i].SizeBytes > maxParallelBytes {
					continue
				}
				if own.searchFile(i, at) != nil || len(at.found.out.Faults) > 0 {
					return
				}
				clean[i] = true
			}
		})
	}
	running.Wait()
	for _, known := range plain {
		maps.Copy(r.tree.Plain, known)
	}
	return clean
}
