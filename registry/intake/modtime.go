package intake

import (
	"os"
	"time"
)

// SetModTime sets the times of the file name below root. Unlike [os.Root.Chtimes], it does not turn a time outside the years 1678 to 2262
// into another: it keeps it where the system can, and otherwise leaves the file as it is.
func SetModTime(root *os.Root, name string, t time.Time) error {
	if time.Unix(0, t.UnixNano()).Equal(t) {
		return root.Chtimes(name, t, t)
	}
	return setDistantTime(root, name, t)
}
