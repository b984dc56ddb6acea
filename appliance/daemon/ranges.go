package daemon

import "os"

// rangeLimit is the GODEBUG setting for the number of ranges that [net/http.ServeContent] serves in one response. Above
// that number, it sends the whole blob. Go's default is 200, but a partial pull of zstd:chunked asks for up to 1,024.
// 4,096 ranges of a large layer fill the largest request header that the server accepts.
//
// go.mod cannot have the setting, because older versions of Go then refuse to build. At run time, they ignore it.
const rangeLimit = "httpservecontentmaxranges=4096"

// allowManyRanges puts [rangeLimit] before the operator's own GODEBUG, in which the last value of a setting counts.
func allowManyRanges() error {
	own := os.Getenv("GODEBUG")
	if own == "" {
		return os.Setenv("GODEBUG", rangeLimit)
	}
	return os.Setenv("GODEBUG", rangeLimit+","+own)
}
