package manifest

// ChartConfigType is the media type of the configuration of a Helm chart.
const ChartConfigType = "application/vnd.cncf.helm.config.v1+json"

// IsChart reports whether m is a Helm chart.
func (m Manifest) IsChart() bool { return m.Config != nil && m.Config.MediaType == ChartConfigType }
