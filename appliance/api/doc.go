// Package api is the control API of the registry: JSON over HTTP under /apis/. The skerry command and the web console
// use it to read the state of the registry and to change it.
//
// [Handler] serves an [Operator], and [Client] calls such a handler. Both use the same types. A node serves the API on
// its public address, where callers must log in. It also serves the API on a socket in the data directory, which only
// the owner of that directory can open.
//
// The package only decodes requests, checks access and encodes responses. The Operator does the work. A long operation
// responds with one JSON object in each line: first the progress, then the result.
//
// # Adding a route
//
// Add one entry to the list of routes in the file of the topic, such as clusterRoutes in cluster.go. The entry has the
// pattern, a summary, the function and the parameters of the query. Its constructor decides which callers have access:
// forAdmins, forUsers or forViewers. The OpenAPI document takes the schemas from the types of the function. If the
// route has required input, add a row to requiredInput.
//
// The comments of these types and of their fields are the descriptions in that document, so write them for users of
// the API. After a change, run: go test ./appliance/api -run TestDescriptions -update
package api
