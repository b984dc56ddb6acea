// Package node joins the packages centre and agent to the other parts of a node. A registry can be a centre, a site, or
// both. Any node answers the control API; a follower passes the requests that need the reports to the leader.
package node
