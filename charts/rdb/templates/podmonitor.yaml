{{- if .Values.metrics.podMonitor.enabled }}
{{- $monitor := .Values.metrics.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "rdb.fullname" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- with $monitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- include "rdb.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "rdb.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitor.interval }}
      # The operator's series have the namespace of the cluster, not that of the operator.
      honorLabels: true
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "rdb.fullname" . }}-nodes
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- with $monitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- include "rdb.labels" . | nindent 4 }}
spec:
  namespaceSelector:
    {{- if .Values.watchNamespaces }}
    matchNames:
      {{- toYaml .Values.watchNamespaces | nindent 6 }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: r-db
      app.kubernetes.io/component: node
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $monitor.interval }}
      relabelings:
        # The same label as on the operator's series.
        - sourceLabels: [__meta_kubernetes_pod_label_rdb_dev_cluster]
          targetLabel: cluster
{{- end }}
