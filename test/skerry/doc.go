// Package skerry runs the real program for black-box tests. [Binary] builds it, unless SKERRY_BINARY names it.
//
//	s := skerry.Start(t, skerry.Options{})
//	resp, err := s.Client().Get(s.URL + "/v2/") // 401, because the client has no credentials
//	s.Kill()    // like a power cut, except that the page cache survives
//	s.Restart() // same data, same address
//
// The server listens on a free port of the loopback interface, and has its data in a temporary directory. It ends with
// the test, even if the test panics. This package imports no code of the registry, so that tests see the same behaviour
// as any client.
package skerry
