package intake

import "os"

// OpenInRoot is [os.OpenInRoot]. On Linux it takes the same few system calls at any depth, where that takes two for each folder on the way.
func OpenInRoot(dir, name string) (*os.File, error) { return openFileInRoot(dir, name, os.O_RDONLY, 0) }

func openFileInRoot(dir, name string, flag int, perm os.FileMode) (*os.File, error) {
	if f, err := openBeneath(dir, name, flag, perm); err == nil { // an older kernel fails too
		return f, nil
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	return root.OpenFile(name, flag, perm)
}
