using Cluster.Commands.Protocol;

namespace Cluster.Shards.PubSub;

// Every message is matched against every pattern under the broker's lock, so that work has a budget.
internal sealed partial class Broker
{
    /// <summary>
    /// Steps of <see cref="GlobPattern"/> for one message: about 10 ms, or 100,000 ordinary patterns. All subscribers share the first such
    /// budget. After that each has one of its own, and ends if it exceeds it.
    /// </summary>
    internal const long PatternStepsMax = 4_000_000;

    private long DeliverToPatterns(ref Message message)
    {
        long receivers = 0, shared = PatternStepsMax;
        Dictionary<ISubscriber, long>? spent = null;
        foreach (var (pattern, subscribers) in _subscribers.All(TopicKind.Pattern))
        {
            bool matches = GlobPattern.Matches(pattern, message.Channel, ref shared);
            if (shared < 0) receivers += DeliverAtOwnCost(pattern, subscribers, spent ??= [], ref message);
            else if (matches) receivers += Deliver(subscribers, TopicKind.Pattern, pattern, ref message);
        }

        return receivers;
    }

    private static int DeliverAtOwnCost(
        byte[] pattern, HashSet<ISubscriber> subscribers, Dictionary<ISubscriber, long> spent, ref Message message)
    {
        long allowed = 0;
        foreach (var subscriber in subscribers) allowed = Math.Max(allowed, PatternStepsMax - spent.GetValueOrDefault(subscriber));
        long left = allowed;
        bool matches = GlobPattern.Matches(pattern, message.Channel, ref left);
        int receivers = 0;
        foreach (var subscriber in subscribers)
        {
            if ((spent[subscriber] = spent.GetValueOrDefault(subscriber) + allowed - left) > PatternStepsMax) subscriber.EndAsTooCostly();
            else if (matches)
            {
                subscriber.Deliver(TopicKind.Pattern, pattern, ref message);
                receivers++;
            }
        }

        return receivers;
    }

    /// <summary>Leaves out the patterns past the budget.</summary>
    private long CountPatternReceivers(ReadOnlySpan<byte> channel)
    {
        long count = 0, steps = PatternStepsMax;
        foreach (var (pattern, subscribers) in _subscribers.All(TopicKind.Pattern))
        {
            bool matches = GlobPattern.Matches(pattern, channel, ref steps);
            if (steps < 0) break;
            if (matches) count += subscribers.Count;
        }

        return count;
    }
}
