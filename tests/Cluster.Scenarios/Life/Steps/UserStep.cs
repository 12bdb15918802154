using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>
/// The operator changes a password in one node's file, which must take effect. Then <c>ACL SETUSER</c> changes it again, and that node
/// starts with its stale file, which must undo nothing.
/// </summary>
internal static class UserStep
{
    public static async Task RunAsync(World world, Step step)
    {
        if (world.Fleet.RunsLastRelease) return; // It only warns of a changed line.
        var user = world.Fleet.FileUser;
        await ProcessFaults.OnTargetAsync(world, step, async node =>
        {
            string written = $"written-{world.Random.Next()}", ordered = $"ordered-{world.Random.Next()}";
            // An edit of a stale line would dispute the stored user, so the line is first brought up to date.
            foreach (string password in (string[])[user.Password, written])
            {
                await node.StopAsync();
                FileUser.Write(node, password);
                await node.StartAsync();
            }

            user.HasChangedTo(written);
            await AccessCheck.ExpectFileUserAsync(world);

            await world.Fleet.OrderAsync("ACL", "SETUSER", FileUser.Name, "resetpass", $">{ordered}");
            user.HasChangedTo(ordered);
            await node.StopAsync();
            await node.StartAsync();
        });
    }
}
