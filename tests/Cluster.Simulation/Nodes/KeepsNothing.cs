namespace Cluster.Simulation.Nodes;

/// <summary>Draws the power loss that keeps nothing unsynced. Any other could keep a repair by luck.</summary>
internal sealed class KeepsNothing : Random
{
    public override int Next(int maxValue) => 0;
}
