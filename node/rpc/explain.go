package rpc

import (
	"embed"
	"sync"

	"dengbei/registry/text/locale"
)

//go:embed reasons.zh-CN.json
var reasonFiles embed.FS

var chineseReasons = sync.OnceValue(func() map[string]string {
	texts, err := locale.Read(reasonFiles, "reasons.zh-CN.json")
	if err != nil {
		panic(err) // it is part of the program
	}
	return texts
})

// Explain says in Chinese what a public reason means; nothing for one that this build does not know. The English text is the error's own.
func Explain(reason string) string { return chineseReasons()[reason] }
