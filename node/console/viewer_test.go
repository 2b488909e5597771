package console

import (
	"bytes"
	"image"
	"image/jpeg"
	"testing"

	"dengbei/node/nodepb"
)

func TestLongPageScrolls(t *testing.T) {
	for size, want := range map[image.Point]bool{{21, 30}: false, {11, 240}: true, {240, 11}: true} {
		var b bytes.Buffer
		if err := jpeg.Encode(&b, image.NewGray(image.Rectangle{Max: size}), nil); err != nil {
			t.Fatal(err)
		}

		if got := (viewerPage{FilePageReply: &nodepb.FilePageReply{Jpeg: b.Bytes()}}).IsLong(); got != want {
			t.Errorf("a page of %v pixels is long: %t; want %t", size, got, want)
		}
	}
}
