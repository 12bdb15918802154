namespace Cluster.Commands;

/// <summary>The data commands of all groups. Each group lists its commands beside their handlers.</summary>
public static class DataCommands
{
    public static readonly DataCommand[] All =
    [
        .. CommandInfo.InGroup(CommandGroup.Hash, HashCommands.All),
        .. CommandInfo.InGroup(CommandGroup.List, ListCommands.All),
    ];
}
