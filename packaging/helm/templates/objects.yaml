{{- with .Values.objects }}
apiVersion: v1
kind: Secret
metadata:
  name: skerry-objects
  namespace: {{ $.Release.Namespace }}
  labels: {app.kubernetes.io/name: skerry}
data:
  objects.json: {{ toPrettyJson . | b64enc }}
{{- end }}
