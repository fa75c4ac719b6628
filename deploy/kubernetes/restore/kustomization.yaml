# The cluster of ../base, whose seeds first fill their empty volumes from a backup: docs/kubernetes.md
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
patches:
  - path: nodes.yaml
  # No backup is made or tidied away until the restored cluster has been looked at.
  - target: { kind: CronJob, name: ringtide-backup }
    patch: '[{ "op": "add", "path": "/spec/suspend", "value": true }]'
replacements:
  # The init container has the image that ../base gives the nodes.
  - source: { kind: StatefulSet, name: ringtide, fieldPath: "spec.template.spec.containers.[name=node].image" }
    targets:
      - select: { kind: StatefulSet, name: ringtide }
        fieldPaths: ["spec.template.spec.initContainers.[name=restore].image"]
