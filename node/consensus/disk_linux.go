package consensus

import "syscall"

// syncFlag does not wait for the file system's journal, which another process may keep busy. Nor does the log.
const syncFlag = syscall.O_DSYNC
