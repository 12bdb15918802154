using Cluster.Node;

namespace Cluster.Tool;

internal static class Program
{
    private static Task<int> Main(string[] args) => EntryPoint.Main(args);
}
