package durable

import (
	"io/fs"
	"os"
)

// IsInUse reports whether err says that another program keeps a file, or a part of it, to itself. Only Windows has such errors.
func IsInUse(err error) bool { return isInUse(err) }

// WhileInUse repeats try for up to a minute while another program has its file open, as virus scanners do with new ones on Windows.
func WhileInUse(try func() error) error { return whileInUse(try) }

// OpenWhenFree calls open, which is [os.OpenFile] or that of a root, under [WhileInUse].
func OpenWhenFree(open func(string, int, fs.FileMode) (*os.File, error), name string, flag int, mode fs.FileMode) (f *os.File, err error) {
	err = WhileInUse(func() (err error) {
		f, err = open(name, flag, mode)
		return err
	})
	return f, err
}
