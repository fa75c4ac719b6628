# A cluster of Ringtide: docs/kubernetes.md shows how it is used, and how its secrets are made.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: ringtide
images:
  # Made from the Dockerfile, and pushed to a registry of yours.
  - name: ringtide
    newName: registry.example.com/ringtide
    newTag: 0.3.0
replicas:
  # At least 3. Before you lower it, remove the last nodes from the cluster.
  - name: ringtide
    count: 3
resources:
  - nodes.yaml
  - services.yaml
  - disruption-budget.yaml
  - backup.yaml
configMapGenerator:
  # Its name changes with its content, which marks the pods as outdated for ../update.sh.
  - name: ringtide
    files:
      - ringtide-cluster.properties
      - ringtide-engine.properties
      - configure.sh
      - start.sh
