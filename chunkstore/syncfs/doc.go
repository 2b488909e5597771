// Package syncfs decides whether one sync of a file system can replace a sync of each file.
package syncfs
