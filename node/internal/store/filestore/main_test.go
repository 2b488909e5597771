package filestore

import (
	"testing"

	"dengbei/node/internal/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }
