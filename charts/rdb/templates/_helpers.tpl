{{- define "rdb.name" -}}
{{- default "rdb-operator" .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/* Name of all objects of the release. */}}
{{- define "rdb.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" }}
{{- else if contains "operator" .Release.Name }}
{{- .Release.Name | trunc 63 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-operator" .Release.Name | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "rdb.selector" -}}
app.kubernetes.io/name: {{ include "rdb.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The same labels in the format of RDB_OPERATOR_POD_LABELS. */}}
{{- define "rdb.selectorText" -}}
app.kubernetes.io/name={{ include "rdb.name" . }},app.kubernetes.io/instance={{ .Release.Name }}
{{- end }}

{{- define "rdb.labels" -}}
{{ include "rdb.selector" . }}
app.kubernetes.io/component: operator
app.kubernetes.io/part-of: r-db
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "rdb.serviceAccountName" -}}
{{- if .Values.serviceAccount.create }}
{{- default (include "rdb.fullname" .) .Values.serviceAccount.name }}
{{- else }}
{{- required "serviceAccount.name is needed where serviceAccount.create is false" .Values.serviceAccount.name }}
{{- end }}
{{- end }}

{{- define "rdb.image" -}}
{{ .Values.image.repository }}:{{ default .Chart.AppVersion .Values.image.tag }}
{{- with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{/* Permissions of the operator in the namespaces of its clusters. They include all permissions that it grants to nodes, since RBAC requires that. */}}
{{- define "rdb.rules" -}}
- apiGroups: [rdb.dev]
  resources: [rdbclusters]
  # update: the operator removes the annotation rdb.dev/accept-data-loss after its use.
  verbs: [get, list, watch, update]
- apiGroups: [rdb.dev]
  resources: [rdbbackups, rdbimports]
  verbs: [get, list, watch]
- apiGroups: [rdb.dev]
  resources: [rdbclusters/status, rdbbackups/status, rdbimports/status]
  verbs: [update]
- apiGroups: [rdb.dev]
  # Owner references with blockOwnerDeletion require it, if OwnerReferencesPermissionEnforcement is enabled.
  resources: [rdbclusters/finalizers, rdbbackups/finalizers, rdbimports/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [pods]
  # update: labels and annotations. delete: replacement of a node.
  verbs: [get, list, watch, update, delete]
- apiGroups: [""]
  resources: [pods/eviction]
  # The replacement of a node shares the disruption budget with drains.
  verbs: [create]
- apiGroups: [""]
  resources: [configmaps, serviceaccounts]
  verbs: [get, list, watch, create, update]
- apiGroups: [""]
  resources: [services]
  # delete: external Services that spec.service no longer wants.
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [""]
  # Each cluster has the Secret <cluster>-peers, and perhaps others for passwords, TLS and volumes. The operator also checks those that
  # spec.users and spec.tls name. It reads no other, but RBAC can't restrict names by suffix. It can't list or delete Secrets.
  # update: it renews the certificates of spec.tls.mode Managed, and the description of volumes.
  resources: [secrets]
  verbs: [get, create, update]
- apiGroups: [apps]
  resources: [statefulsets]
  # delete: only that allows a change of the volumes. The pods stay.
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  # update: the size, and whether they are deleted with the cluster. delete: volumes of nodes that have left.
  verbs: [get, list, watch, update, delete]
- apiGroups: [batch]
  # For backups, restores and imports. delete: old ones, and those of a deleted cluster.
  resources: [jobs]
  verbs: [get, list, watch, create, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, update]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  # delete: for spec.networkPolicy None.
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [get, list, watch, create, update]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  # delete: the Lease of a node that a smaller cluster no longer has.
  verbs: [get, list, watch, create, update, delete]
- apiGroups: [events.k8s.io]
  resources: [events]
  # list: only Events explain why pods can't be created or started.
  verbs: [create, list]
{{- end }}
