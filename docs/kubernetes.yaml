# An example that has not been run on a cluster. See containers.md.
apiVersion: v1
kind: ConfigMap
metadata: { name: outbox }
data:
  settings.yaml: |
    log: { format: json }
    dispatch:
      http: { url: "https://hooks.example/outbox" }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: outbox }
spec:
  replicas: 2
  selector: { matchLabels: { app: outbox } }
  template:
    metadata: { labels: { app: outbox } }
    spec:
      containers:
        - name: runner
          image: registry.example/outbox
          # Do not set command: it would replace tini, which reaps orphaned processes.
          args: [run, --listen, "0.0.0.0:9464"]
          env:
            - name: OUTBOX_DB
              valueFrom: { secretKeyRef: { name: outbox, key: url } }
          ports: [{ name: metrics, containerPort: 9464 }]
          readinessProbe:
            httpGet: { path: /healthz, port: metrics }
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            failureThreshold: 30
          securityContext: { runAsUser: 54321 }
          volumeMounts: [{ name: settings, mountPath: /etc/outbox, readOnly: true }]
      volumes: [{ name: settings, configMap: { name: outbox } }]
