namespace Cluster.Commands;

/// <summary>The commands that follow the running one in its run (C21). Each names one key.</summary>
public interface ICommandRun
{
    /// <param name="distance">1 for the next command.</param>
    bool TryPeek(int distance, out CommandArguments command);
}
