//go:build !linux

package consensus

import "os"

const syncFlag = os.O_SYNC
