package storage

import (
	"runtime"
	"strconv"
	"testing"
)

func TestIdleRepositoriesLeaveMemory(t *testing.T) {
	var o opened
	inUse := &Repository{ID: "in use"}
	o.put(inUse)
	for i := range keepOpen + 1 {
		o.put(&Repository{ID: strconv.Itoa(i)})
	}
	runtime.GC()
	if o.get("0") != nil || o.get("1") == nil {
		t.Errorf("want the last %d repositories kept, and no earlier one", keepOpen)
	}
	if o.get(inUse.ID) != inUse {
		t.Error("a repository in use would be opened a second time")
	}
}
