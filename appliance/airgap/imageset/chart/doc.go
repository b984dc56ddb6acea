// Package chart renders Helm charts with Helm's own engine, as helm template does, and packs them.
//
// The templates of a chart are a program that others wrote, and the engine cannot be stopped. So [Render] starts this
// program again, with the argument [Command], and ends that process at a limit of time or memory (ADR 76). The main
// function must call [Main] for that argument.
//
// The templates see no cluster, no network and no environment. The package knows nothing about images.
package chart
